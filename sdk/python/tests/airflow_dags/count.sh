# shellcheck shell=sh disable=SC1083
echo counted {{ params.n }}
