import { request } from '../../api/client';
import type { Finding, PushPlan } from '../../api/types';
import { confirm } from '../../lib/feedback';
import { nameOf } from '../../lib/users';
import { plainMessage, push, validate } from '../editor/validation';
import { withActivation } from '../workflow/scheduleText';
import { uploadBundle, type Bundle } from './bundle';
import { readStored, type Stored } from './stored';
import { describeChanges } from './yamlPatch';

export class NameTaken extends Error {
  constructor(readonly id: string) {
    super(`Workflow ${id} already exists. Choose another name, or update that workflow.`);
  }
}

async function check(text: string) {
  const checked = await validate(text);
  if (checked.errors.length) throw new Error(checked.errors.map(plainMessage).join('. '));
  return checked;
}

function acceptsWarnings(hints: Finding[], notes: string[] = []) {
  const text = [...notes, ...hints.map(plainMessage)].join('. ');
  return !text || confirm({ title: 'Review before saving', text, verb: 'Continue' });
}

export async function checkNew(id: string, text: string) {
  const checked = await check(text);
  if (checked.base_version_id && !checked.unchanged) throw new NameTaken(id);
  return checked;
}

/** Never replaces a workflow that exists. Returns nothing if the user cancels. */
export async function create(id: string, text: string, bundle?: Bundle) {
  const checked = await checkNew(id, text);
  if (!(await acceptsWarnings(checked.hints))) return undefined;
  await uploadBundle(id, bundle);
  return push(text, { expected_version: checked.base_version_id ?? 0 });
}

async function planIdOf(text: string) {
  const options = { query: { dry_run: true, if_changed: true }, body: text };
  return ((await request('POST', '/workflows/yaml', options)) as PushPlan).plan_id;
}

/** Applies the edits to the current source, which may be newer than the one that the form opened. */
export async function update(opened: Stored, edit: (source: string) => string, bundle?: Bundle) {
  const { id, text, type, job, version, overview } = await readStored(opened.id);
  if (type !== opened.type || job.id !== opened.job.id)
    throw new Error(`The step of ${id} was replaced after you opened this form. Reload the page.`);
  const source = withActivation(text, !!version.is_active);
  const edited = edit(source);
  const [unedited, checked] = await Promise.all([validate(source), check(edited)]);
  // Properties can change without a new version, and a push of the old source would reset them.
  const reset = checked.changes
    .map(({ path }) => path)
    .filter((path) => unedited.changes.some((each) => each.path === path));
  if (reset.length)
    throw new Error(
      `Saving would undo a change of ${reset.join(', ')} that the YAML of ${id} lacks. Update the YAML first.`,
    );
  const { latest_version_id: latest, default_version_id: base } = overview;
  const theirs = describeChanges(opened.text, text);
  const notes = [];
  if (theirs.length)
    notes.push(
      `Version ${base} by ${nameOf(version.metadata.version_author)} has changes that this form does not show, and they are kept: ${theirs.join(', ')}`,
    );
  if (latest !== base)
    notes.push(
      `Your edits apply to the active version ${base}, without the changes of version ${latest}`,
    );
  const hints = checked.hints.filter(
    ({ message }) => !unedited.hints.some((old) => old.message === message),
  );
  if (!(await acceptsWarnings(hints, notes))) return undefined;
  await uploadBundle(id, bundle);
  // New properties, a deactivation or a rollback add no version. The server detects those after
  // the plan, and the comparison those before it.
  const plan_id = await planIdOf(edited);
  const now = (await readStored(id)).overview;
  if (
    now.active_version_id !== overview.active_version_id ||
    now.properties_snapshot.create_time !== overview.properties_snapshot.create_time
  )
    throw new Error(`${id} has just changed. Save again.`);
  return push(edited, { expected_version: latest, plan_id });
}
