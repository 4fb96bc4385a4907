# shellcheck shell=bash
# JupyterLab with jupyter-scheduler, in build/jupyter.
make_environment jupyter
