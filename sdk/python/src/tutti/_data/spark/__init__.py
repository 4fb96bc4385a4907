"""The step type Spark. See docs/guide/spark.md."""
