#!/bin/sh
# Runs a temporary PostgreSQL server, passing on any arguments. Prints its directory, then reads commands (kill, start,
# pause or resume) and replies "done" to each. On EOF, stops the server and deletes the directory. If
# TELEMETRY_TEST_CERTIFICATE is set to a PEM file, the server also accepts TLS on 127.0.0.1:$PGPORT.
set -eu
options=$*
bin=$(ls -d /usr/lib/postgresql/*/bin | sort --version-sort | tail -n 1)
trap '' INT TERM
directory=$(mktemp --directory)
cd "$directory"
user=
if [ "$(id --user)" = 0 ]; then
    # PostgreSQL refuses to run as root.
    chown nobody "$directory"
    user="setpriv --reuid=nobody --regid=nogroup --clear-groups"
fi

# Signals the server and its children, ignoring any that have already exited.
signal() {
    # shellcheck disable=SC2046 # one word for each process
    kill -s "$1" "$pid" $(cat "/proc/$pid/task/$pid/children") || true
}

start() {
    $user "$bin/postgres" -D data -k "$directory" -c listen_addresses= -c max_connections=300 -c fsync=off \
        -c timezone=Pacific/Auckland $options >> log 2>&1 &
    pid=$!
    until "$bin/pg_isready" --quiet --host "$directory"; do sleep 0.05; done
}

# The locale and time zone deliberately differ from the machine's, because the dashboard must not depend on them.
$user "$bin/initdb" --pgdata data --username test --auth trust --encoding UTF8 --locale C.UTF-8 --locale-provider icu \
    --icu-locale de-AT --no-sync > log 2>&1
echo "local all guarded scram-sha-256" | cat - data/pg_hba.conf > hba
cat hba > data/pg_hba.conf
if [ -n "${TELEMETRY_TEST_CERTIFICATE-}" ]; then
    $user sh -c 'umask 077; cat > data/server.pem' < "$TELEMETRY_TEST_CERTIFICATE"
    options="$options -c listen_addresses=127.0.0.1 -c ssl_cert_file=server.pem -c ssl_key_file=server.pem"
    echo "ssl = on" >> data/postgresql.conf
fi
start
echo "$directory"
while read -r command; do
    case $command in
        kill) signal KILL; wait "$pid" || true ;;
        start) start ;;
        pause) signal STOP ;;
        resume) signal CONT ;;
    esac
    echo "done"
done
# SIGQUIT, unlike SIGKILL, lets the server release its shared memory.
signal CONT 2> /dev/null
signal QUIT 2> /dev/null
wait
cd /
rm --recursive "$directory"
