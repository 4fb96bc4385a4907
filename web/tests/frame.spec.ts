import { button, expect, expectAccessible, link, region, test } from './support';

test('the palette finds a workflow and an iteration, and Back returns', async ({ page, node }) => {
  await node.push(
    'workflow: {id: sought, owner: frame, jobs: [foreach: {id: fit, loop_params: {shop: [7, 8]}, jobs: [job: {id: a, type: noop}]}]}',
  );
  await node.run('sought');
  const search = async (text: string, found: string) => {
    await page.keyboard.press('Control+k');
    await page.getByRole('dialog').getByRole('combobox').fill(text);
    await expect(page.getByRole('dialog').getByRole('option', { selected: true })).toContainText(
      found,
    );
  };
  await page.goto('/w/unknown');
  await expect(page.getByRole('alert')).toContainText('workflow "unknown" does not exist');
  await search('SOUG', 'sought');
  await expectAccessible(page);
  await page.keyboard.press('Enter');
  await expect(page).toHaveURL('/w/sought');
  await search('shop=8', 'sought/1/fit[shop=8]');
  await page.keyboard.press('Enter');
  await expect(page.locator('.title')).toContainText('sought/1/fit[shop=8]Succeeded');
  await page.goBack();
  await expect(page.locator('h1')).toHaveText('sought');
});

test('a page tells when its stream is lost, and counts changes while it is paused', async ({
  page,
  node,
}) => {
  await node.push('workflow: {id: lively, owner: frame, jobs: [job: {id: a, type: noop}]}');
  await page.route('**/api/v3/events', (route) => route.abort());
  await page.goto('/w/lively');
  const bar = page.getByText('Live updates are disconnected');
  await expect(bar).toBeVisible();
  await expect(page.getByText('No runs yet')).toBeVisible();
  await page.keyboard.press('p');
  await expect(button(page, 'Paused')).toBeVisible();
  await page.unrouteAll();
  await expect(bar).toBeHidden();

  await node.run('lively');
  await expect(button(page, /Paused, \d+ change/)).toBeVisible();
  await expect(page.getByText('No runs yet')).toBeVisible();
  await page.keyboard.press('p');
  await expect(region(page, 'Last run')).toContainText('1 succeeded');
});

test('an answer that no page shows is outdated by events too', async ({ page, node }) => {
  await node.push(
    'workflow: {id: missed, owner: frame, jobs: [job: {id: a, type: noop, wait_for: {frame/go: {day: 1}}}]}',
  );
  // With the clock at rest, the answer stays as young as one that is read ahead of its page.
  await page.clock.setFixedTime(Date.now());
  await page.goto(`/w/missed/${await node.start('missed')}`);
  await expect(button(page, 'Stop…')).toBeVisible();
  await link(page, 'missed').first().click();
  await expect(region(page, 'Last run')).toContainText('1 running');
  await node.call('POST', '/signals', { name: 'frame/go', params: { day: 1 } });
  await expect(region(page, 'Last run')).toContainText('1 succeeded');
  await page.goBack();
  await expect(page.locator('.title')).toContainText('Succeeded');
});

test('the complete list of problems passes empty pages', async ({ page, node }) => {
  await node.push('workflow: {id: paged, owner: pager, jobs: [job: {id: a, type: noop}]}');
  await page.route(/\/api\/v3\/attention\?/, (route) => {
    const query = new URL(route.request().url()).searchParams;
    const isLast = query.has('cursor');
    return route.fulfill({
      json: {
        now: 0,
        incomplete: !query.has('all'),
        counts: { attention: 0, running: 0, queued: 0 },
        elements: isLast ? [{ kind: 'paused', workflow_id: 'paged' }] : [],
        page_info: { has_next_page: !isLast, end_cursor: 'a' },
      },
    });
  });
  await page.goto('/?owner=pager');
  await link(page, 'List everything by workflow').click();
  await expect(region(page, 'Needs attention')).toContainText('Paused');
});

test('a partial list is shown with a warning', async ({ page, node }) => {
  await node.push('workflow: {id: partly, owner: frame, jobs: [job: {id: a, type: noop}]}');
  await expect.poll(() => node.get('/workflows?q=partly')).toHaveProperty('elements.length', 1);
  await page.route(/\/api\/v3\/workflows\?/, async (route) => {
    if (!route.request().url().includes('partial=true')) return route.fulfill({ status: 503 });
    const list = (await (await route.fetch()).json()) as object;
    return route.fulfill({ json: { ...list, missing_shards: [3] } });
  });
  await page.goto('/w?q=partly');
  await expect(page.getByText('Lists and counts are incomplete')).toBeVisible();
  await expect(page.getByRole('main').getByRole('link', { name: 'partly' }).first()).toBeVisible();
  await page.unrouteAll({ behavior: 'ignoreErrors' });
  await expect(page.getByText('Lists and counts are incomplete')).toBeHidden();
});
