# Simulates an installed service. This `systemctl show` prints the file `unit`, or the file `manager` if no unit is named.
printf '#!/bin/sh\ncase $1:$2 in show:telemetry-agent.service) cat unit;; show:*) cat manager;; esac\n' > systemctl
chmod +x systemctl
touch manager
PATH=$PWD:$PATH
pid=0

# `configure LINE…` writes the environment file, with the endpoint in `$endpoint`.
configure() {
    printf '%s\n' TELEMETRY_AGENT_NO_NODE=true "TELEMETRY_AGENT_ENDPOINT=$endpoint" "STATE_DIRECTORY=$PWD/state" \
        "LOGS_DIRECTORY=$PWD/logs" "$@" > env
}

# `unit [COMMAND_LINE [PROPERTY…]]` sets what systemd has loaded.
unit() {
    printf '%s\n' LoadState=loaded "MainPID=$pid" "EnvironmentFiles=$PWD/env (ignore_errors=yes)" \
        "DropInPaths=$PWD/drop-in.conf" "ExecStart={ argv[]=${1:-telemetry-agent run} ; ignore_errors=no }" "${@:2}" > unit
}

# `drop_in LINE…` writes the unit's drop-in.
drop_in() { printf '%b\n' '[Service]' "$@" > drop-in.conf; }

# `start OPTION…` runs the service with its environment file. The process calls itself `$name`.
start() {
    rm -rf state
    (set -a; . ./env; exec -a "${name:-telemetry-agent}" telemetry-agent run "$@") 2> log &
    pid=$!
    await $pid 'state/*/status.json'
    unit
}

stop() { kill $pid; wait $pid; pid=0; unit; }

# These print a command's result without its advice, and leave the rest in the file `output`.
results() { tee output | grep -oE "$1" | sed 's/\. Fix: .*//'; }
send() { telemetry-agent send |& results 'report (not )?sent.*'; }
check() { telemetry-agent check |& results '^(Reports|The running agent is|Did not connect).*'; }
sections() { telemetry-agent preview |& results '^  "\w+"' | xargs echo sections:; }
