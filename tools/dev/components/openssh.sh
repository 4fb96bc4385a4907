# shellcheck shell=bash
# An SFTP server for the tests of Copy steps. Installing Debian's package would start it, so it is only unpacked.
if [ ! -x build/openssh/usr/sbin/sshd ]; then
  echo "== unpacking OpenSSH into build/openssh"
  rm -rf build/openssh
  mkdir -p build/openssh
  cd build/openssh || exit
  apt-get -qq download openssh-server libwrap0 libnsl2 libnss-wrapper 2>download.log || {
    cat download.log >&2
    echo "Downloading failed; run 'apt-get update' as root, and try again" >&2
    exit 1
  }
  for package in ./*.deb; do
    dpkg-deb --extract "$package" .
  done
  rm ./*.deb download.log
fi
