import { readFile } from 'node:fs/promises';
import { button, expect, expectAccessible, expectFitsPhone, link, region, test } from './support';

test.use({ viewport: { width: 1366, height: 768 } });

test('an error in a subworkflow in a loop is found in the log, the timeline and the graph', async ({
  page,
  node,
}) => {
  await node.push(`workflow: {id: tree_child, owner: tree, jobs: [job: {id: load, type: shell,
    retry: {errors: 0}, script: 'seq 200; echo "ERROR: <i>no rows" >&2; exit 1'}]}`);
  await node.push(`workflow: {id: tree, owner: tree, dag: sequential,
    description: 'See the [runbook](https://wiki.example/tree).', jobs: [
    job: {id: first, type: shell, script: 'echo https://wiki.example/a. $$(seq 200) >&2'},
    foreach: {id: each, loop_params: {shop: [oslo]}, jobs: [
      subworkflow: {id: sub, workflow_id: tree_child}]}]}`);
  await node.run('tree');
  await page.goto('/w/tree/1?tab=log');
  await expect(link(page, 'runbook')).toHaveAttribute('href', 'https://wiki.example/tree');
  const [log, lines] = [page.locator('#log'), page.locator('.log-line')];
  await expect(lines).toHaveCount(202);
  await expect(lines.first().locator('.url')).toHaveText('https://wiki.example/a');
  expect(await log.evaluate((box) => box.scrollWidth - box.clientWidth)).toBe(0);
  await log.selectText();
  const numbers = Array.from({ length: 200 }, (_, i) => i + 1).join('\n');
  expect(await page.evaluate(() => String(getSelection()))).toContain(numbers);
  const download = page.waitForEvent('download');
  await button(page, 'Download log').click();
  expect(await readFile(await (await download).path(), 'utf8')).toMatch(
    /^\S+Z \[first\] https.*\n(\S+Z \[each\[shop=oslo\]\/sub\/load\] .*\n){201}$/,
  );
  await button(page, 'Errors only').click();
  await expect(lines).toHaveText([/<i>no rows$/]);
  await expectAccessible(page);
  await expectFitsPhone(page);
  await page.getByLabel('Step', { exact: true }).selectOption('first');
  await expect(page.getByText('No line matches')).toBeVisible();

  await link(page, 'Graph').click();
  for (const path of ['', '[shop=oslo]', '[shop=oslo]/sub', '[shop=oslo]/sub/load'])
    await page.locator(`.node[title="each${path}"]`).click();
  await expect(region(page, 'Step load').locator('#log')).toContainText('no rows');
  const width = () => log.evaluate((box) => box.clientWidth);
  const before = await width();
  await page.getByLabel('Width of the panel').press('ArrowLeft');
  await expect.poll(width).toBeGreaterThan(before);

  await link(page, 'Timeline').click();
  await page.getByLabel('Find steps by name or value').fill('OSLO');
  await expect(page.locator('[data-row]')).toHaveText(['each', 'shop=oslo']);
  for (const name of ['shop=oslo', 'sub']) await button(page, `Contents of ${name}`).click();
  await link(page, 'load').click();
  await expect(page).toHaveURL('/w/tree_child/1?node=load');
});
