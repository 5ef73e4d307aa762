# Tests the root of the agent's image, in ./image. `cargo xtask package` runs this as root.
# Only a DNS server knows the name in NODE. authority.pem signed the certificate of ENDPOINT.
grep '^rustls v' image/usr/share/doc/telemetry-agent/LICENSES.txt
grep '^The GNU C Library (' image/usr/share/doc/telemetry-agent/LICENSES.txt
grep 'Mozilla Public License' image/usr/share/doc/ca-certificates/copyright

mkdir image/proc
mount --bind /proc image/proc

agent="chroot --userspec=65532:65532 image /usr/bin/telemetry-agent"

$agent fields > /dev/null

# The static program resolves names, and trusts the certificates of the image.
echo nameserver 127.0.0.1 > image/etc/resolv.conf
if $agent check --node "$NODE" --node-optout ignore --endpoint "$ENDPOINT"; then
    echo "an unknown authority is trusted"
    exit 1
fi
cat authority.pem >> image/etc/ssl/certs/ca-certificates.crt
$agent check --node "$NODE" --node-optout ignore --endpoint "$ENDPOINT"

# The image's user can write the state directory, and the liveness probe reads it.
$agent run --node "$NODE" --state-dir /var/lib/telemetry-agent &
for _ in $(seq 300); do
    if $agent status --alive --state-dir /var/lib/telemetry-agent; then
        kill $!
        wait $!
        exit
    fi
    sleep 0.1
done
exit 1
