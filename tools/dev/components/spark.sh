# shellcheck shell=bash
# Spark, in build/spark. The package pyspark contains the master, the worker and spark-submit.
make_environment spark
