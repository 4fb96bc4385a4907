# shellcheck shell=bash
# Helm and Docker Compose, for the tests of the chart and the Compose file. Debian 12 has neither in a current version.
if [ ! -x build/helm/bin/helm ]; then
  if command -v micromamba >/dev/null; then
    echo "== installing Helm and Docker Compose into build/helm"
    rm -rf build/helm
    micromamba create --yes --quiet --prefix "$PWD/build/helm" --channel conda-forge kubernetes-helm=4.2.0 docker-compose=5.5.1
  else
    echo "== micromamba is not installed: the tests of the Helm chart and the Compose file will be skipped"
  fi
fi
