import { button, expect, test } from './support';

test('a deployed workflow links to its file and cannot be edited', async ({ page, node }) => {
  const text = 'workflow: {id: depot.daily, jobs: [job: {id: a, type: noop}]}';
  await node.call('POST', '/projects/depot/deployments', {
    project_file: "project: {name: depot, source_url: 'https://git.example.com/{commit}/{path}'}",
    git: { sha: 'abc1234' },
    documents: [{ path: 'daily.yaml', format: 'yaml', text }],
  });
  await page.goto('/w/depot.daily');
  await expect(page.getByText('To change the schedule, edit the source file')).toBeVisible();
  await page.getByRole('link', { name: 'Source', exact: true }).click();
  await expect(page.locator('pre.source')).toHaveText(text);
  await expect(page.getByRole('link', { name: 'daily.yaml' })).toHaveAttribute(
    'href',
    'https://git.example.com/abc1234/daily.yaml',
  );
  await expect(button(page, 'Push')).toHaveCount(0);
});
