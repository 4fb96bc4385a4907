import { expect, test, type Page } from '@playwright/test';
import { execFileSync } from 'node:child_process';
import { existsSync } from 'node:fs';
import { writeFile } from 'node:fs/promises';
import { SERVER_OPTIONS, pushCompany } from './company';
import { openView, SELECTED_VIEWS, settle, VIEWS } from './company/views';
import { Node, setTheme } from './support';
import { BIN, freeAddress } from './support/node';

// README.md describes these variables.
const {
  TUTTI_SHOTS_DIR: reviewDirectory,
  TUTTI_SHOTS_SERVER: server,
  TUTTI_TIMELINE_MINUTES: minutes = '60',
} = process.env;

const DESKTOP = { width: 1440, height: 900 };
const guideFile = (name: string, theme: string) =>
  `../docs/guide/screenshots/${name}-${theme}.webp`;
const isSelected = (name: string) =>
  SELECTED_VIEWS?.includes(name) ?? (!!reviewDirectory || existsSync(guideFile(name, 'light')));

test.use({ deviceScaleFactor: reviewDirectory ? 1 : 1.5, reducedMotion: 'reduce' });

test.beforeEach(({ page }) => page.addInitScript(() => localStorage.setItem('tutti-user', 'ana')));

async function capture(page: Page, name: string) {
  await page.mouse.move(0, 0);
  for (const theme of ['dark', 'light'] as const) {
    await setTheme(page, theme);
    if (reviewDirectory) await page.screenshot({ path: `${reviewDirectory}/${name}-${theme}.png` });
    else if (theme === 'light' || existsSync(guideFile(name, theme))) {
      await settle(page);
      await writeFile(guideFile(name, theme), await page.screenshot({ type: 'webp', quality: 70 }));
    }
  }
  if (!reviewDirectory) return;
  await page.setViewportSize({ width: 390, height: 844 });
  await page.waitForTimeout(300);
  await page.screenshot({ path: `${reviewDirectory}/${name}-phone.png` });
  await page.setViewportSize(DESKTOP);
}

async function launchMember(address: string, ...options: string[]) {
  const keyFile = test.info().outputPath('secret.key');
  if (!existsSync(keyFile))
    await writeFile(keyFile, execFileSync(`${BIN}/tutti`, ['secret', 'keygen']), { mode: 0o600 });
  return Node.launch(
    '--listen',
    address,
    '--secret-key-file',
    keyFile,
    ...SERVER_OPTIONS,
    ...options,
  );
}

/** Adds two nodes to the cluster and to `nodes`. */
async function growCluster(first: Node, address: string, nodes: Node[]) {
  const { token } = await first.call<{ token: string }>('POST', '/cluster/tokens?uses=2');
  while (nodes.length < 3)
    nodes.push(await launchMember(await freeAddress(), '--join', address, '--token', token));
  await expect
    .poll(() => first.get('/cluster'), { timeout: 180_000 })
    .toMatchObject({ shards: { copies_min: 3, moving: 0 } });
}

test('an empty server', async ({ page }) => {
  test.skip(!isSelected('welcome'));
  const node = await Node.launch(...SERVER_OPTIONS);
  try {
    await openView(page, node.url, ['/']);
    await capture(page, 'welcome');
  } finally {
    await node.stop();
  }
});

test('the sample company', async ({ page }) => {
  test.setTimeout((Number(minutes) + 30) * 60_000);
  const address = await freeAddress();
  const node = await (server ? Node.attach(server) : launchMember(address));
  const nodes = [node];
  try {
    if (!(await node.get('/workflows?first=1')).total_count) {
      await pushCompany(node);
      // The timeline shows real scheduled runs.
      await page.waitForTimeout(Number(minutes) * 60_000);
    }
    await page.addInitScript(() =>
      localStorage.setItem('tutti-pins', 'ml.demand_forecast platform.warehouse sales.eu.orders'),
    );
    for (const [name, view] of Object.entries(VIEWS).filter(([name]) => isSelected(name))) {
      if (name === 'cluster' && !server) await growCluster(node, address, nodes);
      // One broken view must not waste the hour that the others have waited for.
      const captured = openView(page, node.url, view).then(() => capture(page, name));
      await expect.soft(captured, name).resolves.toBeUndefined();
    }
  } finally {
    await Promise.all(nodes.map((each) => each.stop()));
  }
});
