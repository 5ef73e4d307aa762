# Tests the Debian package of the receiver. `cargo xtask package` runs this as root of a small system with systemd.
options=/etc/telemetry-receiver/telemetry-receiver.env
drop_ins=/etc/systemd/system/telemetry-receiver.service.d

fails() {
    if "$@"; then
        echo "this should fail: $*"
        exit 1
    fi
}

# Sends a request with these lines and this body, and prints the answer.
request() {
    exec 3<> "/dev/tcp/127.0.0.1/$1"
    printf '%s HTTP/1.1\r\nHost: x\r\nConnection: close\r\n%b\r\n%s' "$2" "$3" "$4" >&3
    cat <&3
}
report='{"version":"26.1.0"}'
post() {
    request 8480 'POST /v1/reports' "Content-Length: ${#report}\r\n$1" "$report"
}
is_ready() {
    request 8480 'GET /readyz' '' '' | grep '^HTTP/1.1 200'
}

# Installing enables and starts nothing.
dpkg --install ./telemetry-receiver_*.deb
fails systemctl is-enabled telemetry-receiver
fails systemctl is-active telemetry-receiver
systemd-analyze verify --man=no telemetry-receiver.service
systemd-analyze security --threshold=15 telemetry-receiver.service
[ "$(stat --format %a $options)" = 640 ]

# It stores reports under all restrictions of the unit, as soon as systemd says that it has started.
echo TELEMETRY_RECEIVER_CATALOGUE=/usr/share/telemetry-receiver/kurrentdb-plugins.json >> $options
systemctl start telemetry-receiver
telemetry-receiver verify | grep 'Recounted 0 reports'
post '' | grep '^HTTP/1.1 202'

# A catalogue that is renewed applies without a restart.
systemctl reload telemetry-receiver
post '' | grep '^HTTP/1.1 20'

# Other commands use the database of the service, whether it runs or not, and leave it usable.
telemetry-receiver verify | grep 'Recounted . report'
telemetry-receiver backup copy.sqlite
systemctl stop telemetry-receiver
telemetry-receiver erase --day "$(date --utc +%F)"
systemctl start telemetry-receiver
is_ready
fails setpriv --reuid=65534 --clear-groups telemetry-receiver verify

# Secrets stay readable for root only.
(
    umask 077
    echo changeit > /etc/telemetry-receiver/password
    echo secret > /etc/telemetry-receiver/tokens
)
mkdir $drop_ins
cp /usr/share/telemetry-receiver/examples/{password,tokens}.conf $drop_ins
systemctl daemon-reload
systemctl restart telemetry-receiver
post '' | grep '^HTTP/1.1 401'
post 'Authorization: Bearer secret\r\n' | grep '^HTTP/1.1 20'
request 8481 'GET /' '' '' | grep '^HTTP/1.1 401'

# Another product has a receiver of its own.
cat > /etc/telemetry-receiver/telemetry-receiver@other.env << END
TELEMETRY_RECEIVER_LISTEN=127.0.0.1:8490
TELEMETRY_RECEIVER_DASHBOARD=127.0.0.1:8491
END
systemctl enable --now telemetry-receiver@other
request 8490 'POST /' "Content-Length: ${#report}\r\n" "$report" | grep '^HTTP/1.1 202'
telemetry-receiver verify --database /var/lib/telemetry-receiver@other/telemetry.sqlite | grep 'Recounted 1 report'

# `copy` uses the service's options, here a missing catalogue, only for the service's database.
other=/var/lib/telemetry-receiver@other/telemetry
own=/var/lib/telemetry-receiver/telemetry
telemetry-receiver backup --database $other.sqlite other.sqlite
echo TELEMETRY_RECEIVER_CATALOGUE=missing.json >> $options
telemetry-receiver copy --from other.sqlite --to $other.sqlite --key-file $other.key
fails telemetry-receiver copy --from copy.sqlite --to $own.sqlite --key-file $own.key 2>&1 | grep missing.json
sed --in-place /missing.json/d $options

# An upgrade keeps the options, and restarts the receiver only if it runs.
before=$(systemctl show --property MainPID --value telemetry-receiver)
dpkg --install ./telemetry-receiver_*.deb
systemctl is-active telemetry-receiver
[ "$(systemctl show --property MainPID --value telemetry-receiver)" != "$before" ]
grep kurrentdb-plugins $options
systemctl stop telemetry-receiver
dpkg --install ./telemetry-receiver_*.deb
fails systemctl is-active telemetry-receiver

# Removing stops the receiver, and keeps options and database.
systemctl start telemetry-receiver
dpkg --remove telemetry-receiver
fails systemctl is-active telemetry-receiver telemetry-receiver@other
ls $options /var/lib/private/telemetry-receiver/telemetry.{sqlite,key}

# Purging leaves nothing.
dpkg --purge telemetry-receiver
left=$(find /etc /opt /run /srv /usr /var -xdev -name '*telemetry-receiver*')
[ -z "$left" ]

# The rest follows the guides. ./guides has the commands of each of their sections.
follow() {
    source "guides/$1"
}
sudo() {
    "$@"
}

# Posts a report from another server, with this value in `workers`, the custom field of the import guide.
post_workers() {
    local body='{"serverId":"server-'$1'","version":"11.4.1","workers":'$1'}'
    request 8480 'POST /v1/reports' "Content-Length: ${#body}\r\n$2" "$body"
}
# Prints the custom field of all stored reports.
stored_workers() {
    telemetry-receiver export | grep --only-matching '"workers":[0-9]*' | cut --delimiter : --fields 2 | sort --numeric-sort | xargs
}

# Someone tries the receiver in a working directory, and imports their old collector's reports.
dpkg-deb --extract ./telemetry-receiver_*.deb trial
(
    # The guide has sample reports, so there is nothing to export.
    mysql() { :; }
    # `serve` runs until it is ready, and is then stopped.
    telemetry-receiver() {
        trial/usr/bin/telemetry-receiver "$@" &
        if [ "$1" = serve ]; then
            until (is_ready); do sleep 0.1; done
            kill $!
        fi
        wait $!
    }
    follow importing.md#1-export-the-old-reports-to-a-file
    follow importing.md#2-generate-a-catalogue
    follow importing.md#3-import-the-file
)
# That person isn't root.
chown 1000:1000 telemetry.*

# The service keeps those reports, and stores the custom field of further ones.
follow install.md#install-it-as-a-service
[ "$(stored_workers)" = '4 4 16' ]
post_workers 21 '' | grep '^HTTP/1.1 202'
[ "$(stored_workers)" = '4 4 16 21' ]

# The service gets a password, a token in the same way, and an answer.
echo changeit > password.txt
follow install.md#pass-secrets-to-the-service
echo secret > tokens.txt
source <(sed s/password/tokens/g guides/install.md#pass-secrets-to-the-service)
echo '{"latestVersion":"3.3.0"}' > answer.json
install --mode=644 answer.json /var/lib/telemetry-receiver/
echo TELEMETRY_RECEIVER_ANSWER=answer.json >> $options
systemctl restart telemetry-receiver

# It is about to move. Two more reports arrive between the first backup and the last one.
follow operations.md#back-up-the-database
tar --list --file files.tar | grep telemetry.key
post_workers 22 'Authorization: Bearer secret\r\n' | grep latestVersion
post_workers 23 'Authorization: Bearer secret\r\n' | grep latestVersion
systemctl stop telemetry-receiver
telemetry-receiver backup last.sqlite

# Purging leaves nothing, so this machine can stand in for the new one.
dpkg --purge telemetry-receiver
dpkg --install ./telemetry-receiver_*.deb
follow operations.md#restore-on-a-new-machine

# It has each report once, and still has its catalogue, answer, token and password.
[ "$(stored_workers)" = '4 4 16 21 22 23' ]
post_workers 24 '' | grep '^HTTP/1.1 401'
post_workers 25 'Authorization: Bearer secret\r\n' | grep latestVersion
[ "$(stored_workers)" = '4 4 16 21 22 23 25' ]
request 8481 'GET /' '' '' | grep '^HTTP/1.1 401'
request 8481 'GET /' "Authorization: Basic $(printf user:changeit | base64)\r\n" '' | grep '^HTTP/1.1 200'

# Only root can read the secrets, and the archive that contains them.
[ "$(stat --format %a /etc/telemetry-receiver/{password,tokens} files.tar | xargs)" = '600 600 600' ]

# A field that is erased as the privacy guide says stays erased when an earlier catalogue comes back.
catalogue=/var/lib/telemetry-receiver/telemetry.catalogue.json
cp $catalogue earlier.json
sed '/"workers"/s/"count"/"ignored"/' earlier.json > edited.json
install --mode=644 edited.json $catalogue
systemctl restart telemetry-receiver
source <(sed s/owner/workers/ guides/privacy.md#erase-a-field-that-held-personal-data) 2>&1 | grep 'workers is banned'
install --mode=644 earlier.json $catalogue
systemctl restart telemetry-receiver
post_workers 26 'Authorization: Bearer secret\r\n' | grep latestVersion
[ -z "$(stored_workers)" ]
