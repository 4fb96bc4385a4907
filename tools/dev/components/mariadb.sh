# shellcheck shell=bash
# MariaDB for the tests of data steps. Installing Debian's package would start a server, so it is only unpacked, with the libraries that
# a base system lacks.
if [ ! -x build/mariadb/usr/sbin/mariadbd ]; then
  echo "== unpacking MariaDB into build/mariadb"
  rm -rf build/mariadb
  mkdir -p build/mariadb
  cd build/mariadb || exit
  aio=$(apt-cache search --names-only '^libaio1(t64)?$' | cut -d' ' -f1)
  apt-get -qq download mariadb-server-core mariadb-client-core "$aio" libnuma1 liburing2 libncurses6 2>download.log || {
    cat download.log >&2
    echo "Downloading failed; run 'apt-get update' as root, and try again" >&2
    exit 1
  }
  for package in ./*.deb; do
    dpkg-deb --extract "$package" .
  done
  rm ./*.deb download.log
fi
