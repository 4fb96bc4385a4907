import { spawn, type ChildProcess } from 'node:child_process';
import { once } from 'node:events';
import { button, expect, expectAccessible, expectFitsPhone, Node, region, test } from './support';
import { BIN, freeAddress } from './support/node';

test('a node alone shows its disk, and raising a limit lets a step go on', async ({
  page,
  node,
}) => {
  await node.call('POST', '/tag-permits', { tag: 'cluster_gate', max_allowed: 0 });
  await node.push({
    properties: { owner: 'operator' },
    workflow: {
      id: 'cluster_gated',
      steps: [{ step: { id: 'a', type: 'NoOp', tags: [{ name: 'cluster_gate' }] } }],
    },
  });
  const instance = await node.start('cluster_gated');
  await page.goto('/cluster');
  await expect(page.locator('h1')).toHaveText('All 64 shards are healthy');
  await expect(page.getByRole('region', { name: 'Disk of n1' })).toContainText('Largest workflows');
  await page
    .getByRole('row', { name: /cluster_gate\b/ })
    .getByRole('button', { name: 'Raise…' })
    .click();
  await page.getByRole('dialog').getByRole('button', { name: 'Raise' }).click();
  expect(await node.ended('cluster_gated', instance)).toBe('SUCCEEDED');
});

test('the settings show a change that needs a restart', async ({ page }) => {
  const node = await Node.launch('--shards', '1');
  try {
    await node.call('POST', '/cluster/settings/changes', { values: { 'session-lifetime': '2h' } });
    await page.goto(`${node.url}/cluster`);
    const settings = region(page, 'Settings');
    await expect(settings).toContainText('n1 uses 12h until its restart');
    await expect(settings).not.toContainText('leaf-steps-max');
    await settings.getByLabel('Show defaults').check();
    await expect(settings).toContainText('leaf-steps-max');
  } finally {
    await node.stop();
  }
});

test('a node joins by the command on the page, is drained, and is missed when it stops', async ({
  page,
}) => {
  const first = await Node.launch('--shards', '8', '--listen', await freeAddress());
  let second: Node | undefined;
  try {
    await page.goto(`${first.url}/cluster`);
    await page.getByRole('button', { name: 'Add a node…' }).click();
    const [, token = '', member = ''] =
      /TUTTI_JOIN_TOKEN='?([^' ]+).* --join (\S+)/.exec(
        await page.getByText('TUTTI_JOIN_TOKEN=').innerText(),
      ) ?? [];
    await page.keyboard.press('Escape');
    second = await Node.launch('--listen', await freeAddress(), '--join', member, '--token', token);
    const row = page.getByRole('row', { name: /^n2/ });
    await expect(row).toContainText('MB of');
    await row.getByRole('button', { name: 'Drain' }).click();
    await expect(row).toContainText('Drained');
    await row.getByRole('link').click();
    await expect(page).toHaveURL(/node=2/);
    await expect(page.getByTitle('led by n1, fully replicated')).toHaveCount(8);
    await expectAccessible(page);
    await second.stop();
    second = undefined;
    await expect(row).toContainText('Unreachable');
  } finally {
    await second?.stop();
    await first.stop();
  }
});

test('an executor joins with a token from the page, empties the queue, and is drained @nightly', async ({
  page,
}) => {
  const address = await freeAddress();
  const node = await Node.launch(
    '--shards',
    '4',
    '--executor-listen',
    address,
    '--process-slots',
    '0',
  );
  let executor: { process: ChildProcess; exited: Promise<unknown> } | undefined;
  try {
    await node.push(
      'workflow: {id: queued, owner: ana, jobs: [job: {id: a, type: shell, script: "true"}]}',
    );
    const instance = await node.start('queued');
    await page.goto(`${node.url}/cluster`);
    await expect(region(page, 'Executors')).toContainText('1 step waits for a slot');
    await button(page, 'Add executors…').click();
    const token = await page.getByLabel('Token', { exact: true }).inputValue();
    await page.keyboard.press('Escape');
    const process = spawn(
      `${BIN}/tuttid`,
      [
        ...['--role', 'executor', '--data', `${node.folder}/executor`, '--join', address],
        ...['--token', token, '--executor-name', 'gpu-7', '--process-slots', '3'],
      ],
      { stdio: 'ignore' },
    );
    executor = { process, exited: once(process, 'exit') };
    expect(await node.ended('queued', instance)).toBe('SUCCEEDED');
    await expect(region(page, 'Executors')).toContainText('1 connected, 0 draining, 0 of 3 slots');
    await button(page, 'Drain').click();
    await expect(page.getByRole('row', { name: /gpu-7/ })).toContainText('Drained');
    await expectAccessible(page);
    await expectFitsPhone(page);
    await page.goto(`${node.url}/admin/tokens`);
    await expect(region(page, 'Tokens of services and executors')).toContainText('Executors');
  } finally {
    executor?.process.kill();
    await executor?.exited;
    await node.stop();
  }
});

test('the page shows zones, and which nodes to bring back when the quorum is lost @nightly', async ({
  page,
}) => {
  const launch = async (zone: string, ...options: string[]) =>
    Node.launch('--listen', await freeAddress(), '--zone', zone, '--insecure', ...options);
  const first = await launch('west', '--shards', '4');
  const others: Node[] = [];
  try {
    const { nodes } = await first.get<{ nodes: { address: string }[] }>('/cluster');
    for (const zone of ['east', 'north'])
      others.push(await launch(zone, '--join', nodes[0]?.address ?? ''));
    await page.goto(`${first.url}/cluster`);
    await expect(region(page, 'Nodes')).toContainText(/west.*east.*north/);
    await expect(region(page, 'Shards')).toContainText('can tolerate the failure of any one node');
    await Promise.all(others.splice(0).map((node) => node.stop('SIGKILL')));
    await expect(
      page.getByText(/4 shards have no quorum: bring back 1 of nodes 2, 3/),
    ).toBeVisible();
    await expect(page.locator('h1')).toHaveText('4 shards have no quorum');
    await expect(page.getByRole('row', { name: /^n2/ }).getByRole('button')).toHaveCount(0);
  } finally {
    await Promise.all([first, ...others].map((node) => node.stop('SIGKILL')));
  }
});
