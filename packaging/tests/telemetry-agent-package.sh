# Tests the Debian package of the agent. `cargo xtask package` runs this as root of a small system with systemd.
# NODE and ENDPOINT are a simulated node and a receiver.
options=/etc/telemetry-agent/telemetry-agent.env
drop_ins=/etc/systemd/system/telemetry-agent.service.d

fails() {
    if "$@"; then
        echo "this should fail: $*"
        exit 1
    fi
}

wait_until() {
    for _ in $(seq 300); do
        if "$@"; then
            return
        fi
        sleep 0.1
    done
    journalctl --unit telemetry-agent --output cat
    exit 1
}

# Installing enables and starts nothing.
dpkg --install ./telemetry-agent_*.deb
fails systemctl is-enabled telemetry-agent
fails systemctl is-active telemetry-agent
systemd-analyze verify --man=no telemetry-agent.service
systemd-analyze security --threshold=15 telemetry-agent.service
# The options may have a password.
[ "$(stat --format %a $options)" = 640 ]

# A wrong option ends the service, and systemd does not start it again.
systemctl start telemetry-agent
wait_until systemctl is-failed telemetry-agent
[ "$(systemctl show --property ExecMainStatus --value telemetry-agent)" = 2 ]
[ "$(systemctl show --property NRestarts --value telemetry-agent)" = 0 ]

# The agent reports under all restrictions of the unit, with a password from a credential.
cat >> $options << END
TELEMETRY_AGENT_NODE=$NODE
TELEMETRY_AGENT_ENDPOINT=$ENDPOINT
TELEMETRY_AGENT_USER=ops
TELEMETRY_AGENT_FIRST_REPORT=1s
END
echo changeit > /etc/telemetry-agent/password
mkdir $drop_ins
cp /usr/share/telemetry-agent/examples/password.conf /usr/share/telemetry-agent/examples/metrics.conf $drop_ins
systemctl daemon-reload
systemctl start telemetry-agent
# Another user reads the metrics.
wait_until setpriv --reuid=65534 --clear-groups grep --quiet 'outcome="sent"} 1' /run/telemetry-agent/telemetry-agent.prom
telemetry-agent status --state-dir /var/lib/telemetry-agent
# The journal has the report as text. The unit's restrictions hide no value of this machine. The test system is a
# container, so the cores are unknown in any case.
[ "$(journalctl --unit telemetry-agent --output cat | grep --count totalMemory)" = 1 ]
fails sh -c "journalctl --unit telemetry-agent --output cat | grep 'Omitted from the report: .*environment' | grep -v 'inside a container'"

# The running agent keeps its configuration until a restart.
telemetry-agent check | grep "Reports will be sent to"
echo KURRENTDB_TELEMETRY_OPTOUT=true >> $options
telemetry-agent check 2>&1 | grep "the running agent hasn't picked up the changes to KURRENTDB_TELEMETRY_OPTOUT"
fails telemetry-agent check
systemctl restart telemetry-agent
# `restart` returns before the agent has replaced its predecessor's status file, so the commands have to wait for that.
telemetry-agent status | grep "An agent is running: process $(systemctl show --property MainPID --value telemetry-agent),"
telemetry-agent check | grep 'Reports will not be sent: KURRENTDB_TELEMETRY_OPTOUT is true'

# A changed password also needs a restart.
echo wrong > /etc/telemetry-agent/password
telemetry-agent check 2>&1 | grep 'picked up the changes to the `password` credential'
echo changeit > /etc/telemetry-agent/password

# Without the file of a credential, systemd can't start the service.
mv /etc/telemetry-agent/password password
fails systemctl restart telemetry-agent
telemetry-agent check 2>&1 | grep "the credential file /etc/telemetry-agent/password is missing"
mv password /etc/telemetry-agent/password

# systemd ignores such an opt-out, so the agent does not start.
sed --in-place 's/^KURRENTDB/export KURRENTDB/' $options
systemctl restart telemetry-agent
fails systemctl is-active telemetry-agent
journalctl --unit telemetry-agent --priority warning | grep 'looks like an opt-out'
telemetry-agent check | grep "Reports will not be sent: the service won't start: line"
sed --in-place '/^export/d' $options
systemctl start telemetry-agent

# A second node has its own agent.
echo "TELEMETRY_AGENT_NODE=$NODE" > /etc/telemetry-agent/telemetry-agent@second.env
systemctl enable --now telemetry-agent@second
wait_until telemetry-agent status --state-dir /var/lib/telemetry-agent@second
telemetry-agent status --state-dir /var/lib/telemetry-agent
telemetry-agent check 2> check.log || true
grep 'telemetry-agent@second is also running' check.log

# An upgrade keeps the options, and restarts the agent only if it runs.
before=$(systemctl show --property MainPID --value telemetry-agent)
dpkg --install ./telemetry-agent_*.deb
systemctl is-active telemetry-agent
[ "$(systemctl show --property MainPID --value telemetry-agent)" != "$before" ]
grep TELEMETRY_AGENT_USER=ops $options

# policy-rc.d can forbid the restart.
printf '#!/bin/sh\nexit 101\n' > /usr/sbin/policy-rc.d
chmod 755 /usr/sbin/policy-rc.d
before=$(systemctl show --property MainPID --value telemetry-agent)
dpkg --install ./telemetry-agent_*.deb
[ "$(systemctl show --property MainPID --value telemetry-agent)" = "$before" ]
rm /usr/sbin/policy-rc.d

systemctl stop telemetry-agent
dpkg --install ./telemetry-agent_*.deb
fails systemctl is-active telemetry-agent

# The drop-in opts out, although the environment file has another value.
echo KURRENTDB_TELEMETRY_OPTOUT=false >> $options
cp /usr/share/telemetry-agent/examples/opted-out.conf $drop_ins
systemctl daemon-reload
telemetry-agent check | grep 'Reports will not be sent: DO_NOT_TRACK is 1'

# Removing stops the agent, and keeps options, state and logs.
systemctl start telemetry-agent
dpkg --remove telemetry-agent
fails systemctl is-active telemetry-agent
ls $options /var/lib/private/telemetry-agent /var/log/private/telemetry-agent/*

# Purging leaves nothing.
dpkg --purge telemetry-agent
left=$(find /etc /opt /run /srv /usr /var -xdev -name '*telemetry-agent*')
[ -z "$left" ]
