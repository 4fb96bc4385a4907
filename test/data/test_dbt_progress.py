"""When a Dbt step must not continue with `dbt retry`. nightly_dbt.py has the same cases with the real dbt."""

import duckdb

from tutti._data.dbt import progress


def obstacle(directory, database, **args):
    manifest = {"metadata": {"adapter_type": "duckdb"}, "nodes": {"model.shop.days": {"database": database}}}
    return progress.obstacle({"args": args}, manifest, [str(directory)])


def test_finished_models_must_be_within_reach_of_the_next_attempt(tmp_path):
    (tmp_path / "shop").mkdir()
    (tmp_path / "shop/shop.yml").write_text("version: 2\nmodels: []")
    assert not obstacle(tmp_path, "shop")
    assert "--favor-state" in obstacle(tmp_path, "shop", favor_state=True)
    assert "deleted" in obstacle(tmp_path, "memory")
    duckdb.connect(tmp_path / "shop/shop.db").close()
    assert "deleted" in obstacle(tmp_path, "shop")


def test_a_unit_test_that_failed_or_changed_must_run_before_its_model():
    test = "unit_test.shop.days.is_two"
    results = [{test: {"status": status}} for status in ("pass", "skipped", "fail")] + [{}]
    assert [progress.doubtful_unit_test(["model.shop.days", test], valid) for valid in results] == [None, None, "is_two", "is_two"]
