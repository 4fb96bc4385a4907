"""Schedules a notebook in the browser, and finds its result after JupyterLab was stopped."""

import contextlib
import shutil

from harness import Node, eventually
from lab_harness import PAPERMILL, TOKEN, running_lab, write_notebook
from playwright.sync_api import sync_playwright


def schedule_every_minute(page, lab):
    page.goto(f"{lab.url}lab?token={TOKEN}")
    page.get_by_text("report.ipynb", exact=True).click(button="right")
    page.get_by_role("menuitem", name="Create Job").click()
    page.get_by_label("Run on a schedule").check()
    page.get_by_label("Interval").click()
    page.get_by_role("option", name="Minute").click()
    page.get_by_role("button", name="Create", exact=True).click()
    page.get_by_text("has been created").wait_for()


def test_a_scheduled_notebook_runs_while_jupyterlab_is_stopped(tmp_path):
    (root := tmp_path / "root").mkdir()
    write_notebook(root / "report.ipynb", "limit = 20", "print('result', limit + 1)")
    with contextlib.ExitStack() as stack:
        node = Node(tmp_path, "--papermill", PAPERMILL)
        stack.callback(node.stop)
        page = (
            stack.enter_context(sync_playwright())
            .chromium.launch(executable_path=shutil.which("chromium"))
            .new_page()
        )
        page.set_default_timeout(120_000)
        with running_lab(root, TUTTI_SERVER=node.url, TUTTI_USER="ana") as lab:
            schedule_every_minute(page, lab)
            page.goto("about:blank")
        known = len(node.get("/runs")["elements"])
        eventually(lambda: len(node.get("/runs?status=succeeded")["elements"]) > known, 300)
        with running_lab(root, TUTTI_SERVER=node.url, TUTTI_USER="ana") as lab:
            page.goto(f"{lab.url}lab?token={TOKEN}&reset")
            page.locator(".jp-LauncherCard", has_text="Jobs").click()
            page.get_by_role("row").filter(has_text="Completed").first.get_by_role(
                "button", name="download", exact=True
            ).click()
            eventually(
                lambda: [
                    path for path in root.glob("jobs/*/*.html") if "result 21" in path.read_text()
                ],
                120,
            )
        node.tutti(
            "workflow", "pause", node.get("/workflows?first=1")["elements"][0]["workflow_id"]
        )
