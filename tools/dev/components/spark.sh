# shellcheck shell=bash
# Spark, in build/spark. The package pyspark contains the master, the worker and spark-submit.
# PyPI has no wheel of it, and building one would compress its 450 MB of JAR files a second time.
make_environment spark tools/dev/spark.txt --config-setting=--build-option=--compression=stored
