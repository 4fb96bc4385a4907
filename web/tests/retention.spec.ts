import type { Page } from '@playwright/test';
import type { Iteration, Paged } from '../src/api/types';
import { expect, expectAccessible, link, region, test, type Node } from './support';

async function runLoop(node: Node, id: string) {
  await node.push(`workflow: {id: ${id}, owner: retention, jobs: [foreach: {id: each,
    loop_params: {n: [1]}, jobs: [job: {id: say, type: shell, script: echo hello}]}]}`);
  await node.run(id);
  const { elements } = await node.get<Paged<Iteration>>(
    `/workflows/${id}/instances/1/runs/1/steps/each/iterations`,
  );
  return { inlineId: elements[0]?.workflow_id };
}

async function expire(node: Node, id: string) {
  await node.call('POST', `/workflows/${id}/properties?skip_retention_grace=true`, {
    properties: { retention: { max_age: '1s' } },
  });
  await expect
    .poll(() => node.get(`/workflows/${id}/instances/1`).catch(String))
    .toMatch(/removed by retention/);
}

async function expectReason(page: Page, id: string) {
  await expect(page.getByRole('alert')).toContainText(/removed by retention.*kept for 1s/);
  await expect(link(page, 'Go to the workflow')).toHaveAttribute('href', `/w/${id}`);
}

test('each page of a removed run gives the reason and a way on @nightly', async ({
  page,
  node,
}) => {
  const { inlineId } = await runLoop(node, 'expired');
  await expire(node, 'expired');
  for (const below of ['', '.1', '/each', '/each/n=1', '/each/n=1/say']) {
    await page.goto(`/w/expired/1${below}`);
    await expectReason(page, 'expired');
  }
  await expectAccessible(page);

  await page.goto(`/w/${inlineId}/1`);
  await expect(link(page, 'Go to the workflows')).toHaveAttribute('href', '/w');
});

test('a workflow whose runs are all removed does not claim that it never ran', async ({
  page,
  node,
}) => {
  await runLoop(node, 'emptied');
  await expire(node, 'emptied');
  await page.goto('/w/emptied');
  await expect(region(page, 'Runs')).toContainText('Retention has removed these runs');
  await page.goto('/w?owner=retention');
  await expect(page.getByRole('row', { name: 'emptied' })).toContainText('No runs retained');
});
