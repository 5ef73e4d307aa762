#!/bin/bash
# Runs a code block from the manual: manual.sh LANGUAGE CODE. Only the block's own output goes to stdout.
set -eu
language=$1 code=$2
export PATH=${PROGRAMS:?}:$PATH

if [[ $language = json && $code = "["* ]]; then
    # Save the catalogue for the blocks that follow.
    printf %s "$code" > telemetry.catalogue.json
    exit
fi

# start PROGRAM TEXT ARGUMENT…: runs PROGRAM in the background until the block ends. Prints its log once TEXT appears.
start() {
    : > "$1.log"
    "$PROGRAMS/$1" "${@:3}" >> "$1.log" 2>&1 &
    trap 'kill $(jobs -p); wait' EXIT
    until grep --quiet "$2" "$1.log"; do
        kill -0 $! || { cat "$1.log"; return 1; }
        sleep 0.05
    done
    cat "$1.log"
}

telemetry-receiver() {
    case $1 in
        serve) start telemetry-receiver "Serving the dashboard at" "$@" ;;
        *) command telemetry-receiver "$@" ;;
    esac
}

telemetry-agent() {
    case $* in
        run*"--first-report 0s"*) start telemetry-agent "next report at" "$@" ;;
        run*"--metrics-file agent.prom") start telemetry-agent "reports will be collected" "$@"; await . agent.prom ;;
        run*) start telemetry-agent "reports will be collected" "$@" ;;
        *) command telemetry-agent "$@" ;;
    esac
}

await() { until grep --quiet --no-messages "$@"; do sleep 0.05; done; }

sudo() { "$@"; }

# Start a receiver, unless the block starts its own or restores the database.
if [[ $code = *https://localhost:8480* ]]; then
    telemetry-receiver serve --tls-cert cert.pem --tls-key key.pem --token-file tokens.txt >&2
elif [[ ! $code =~ telemetry-receiver\ (serve|restore) ]]; then
    telemetry-receiver serve >&2
fi

# Most `sudo` commands inspect the installed services, so also start an agent and wait for its first report.
if [[ $code = "sudo telemetry-"* && ! $code =~ receiver\ (backup|restore|copy|erase) ]]; then
    export TELEMETRY_AGENT_NODE=http://127.0.0.1:2113
    export TELEMETRY_AGENT_ENDPOINT=http://127.0.0.1:8480/v1/reports
    export TELEMETRY_AGENT_STATE_DIR=service-$$
    telemetry-agent run --first-report 0s >&2
    await --recursive --include status.json '"sent' "$TELEMETRY_AGENT_STATE_DIR"
fi

# Create a backup for blocks that modify one.
[[ $code != *"--database backup.sqlite"* ]] || telemetry-receiver backup backup.sqlite >&2

# Create a catalogue for blocks that expect the reader to have one.
if [[ $code = *CATALOGUE=telemetry.catalogue.json* && ! -e telemetry.catalogue.json ]]; then
    echo '[{ "path": "shop.enabled", "type": "flag" }]' > telemetry.catalogue.json
fi

case $language in
    sh) eval "$code" 2>&1 ;;
    python) python3 -c "$code" ;;
    json) curl --silent --json "$code" http://127.0.0.1:8480/v1/reports ;;
    *) echo "Nothing runs $language" && exit 1 ;;
esac
