"""The part of a cache key that stands for the code of a step."""
