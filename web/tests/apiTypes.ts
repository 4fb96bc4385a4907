// The type check fails if one of these wrong calls is accepted. Nothing runs them.
import { get, request } from '../src/api/client';
import { segment, workflowPath } from '../src/api/routes';

export async function wrongCalls(id: string) {
  // @ts-expect-error The route does not exist.
  await get('/workflow');
  // @ts-expect-error The route has no such method.
  await request('PUT', `/tokens/${segment(id)}`);
  // @ts-expect-error The value is not encoded.
  await request('DELETE', `/tokens/${id}`);
  // @ts-expect-error The query has no such parameter.
  await get('/runs', { first: 1, workflow_id: id });
  // @ts-expect-error The query is required.
  await request('DELETE', '/secrets');
  // @ts-expect-error The body is required.
  await request('POST', '/grants');
  // @ts-expect-error The role does not exist.
  await request('POST', '/grants', { body: { subject: id, role: 'owner', scope: id } });
  // @ts-expect-error The field is a number.
  const version: string = (await get(`${workflowPath(id)}/overview`)).latest_version_id;
  return version;
}
