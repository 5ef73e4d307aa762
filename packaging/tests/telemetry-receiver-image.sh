# Tests the root of the receiver's image, in ./image. `cargo xtask package` runs this as root.
# ./Containerfile is the file that the image was built from.
grep '^rustls v' image/usr/share/doc/telemetry-receiver/LICENSES.txt
grep '^The GNU C Library (' image/usr/share/doc/telemetry-receiver/LICENSES.txt
grep 'Mozilla Public License' image/usr/share/doc/ca-certificates/copyright

mkdir image/proc
mount --bind /proc image/proc

receiver="chroot --userspec=65532:65532 image /usr/bin/telemetry-receiver"
database="--database /var/lib/telemetry-receiver/telemetry.sqlite"

$receiver serve $database --catalogue /usr/share/telemetry-receiver/kurrentdb-plugins.json &
for _ in $(seq 300); do
    if $receiver verify $database; then
        # This needs a temporary file, and `chroot` doesn't apply the image's environment variables.
        env $(grep --only-matching 'TMPDIR=[^ ]*' Containerfile) $receiver backup $database - > backup.sqlite
        test -s backup.sqlite

        kill $!
        wait $!
        exit
    fi
    sleep 0.1
done
exit 1
