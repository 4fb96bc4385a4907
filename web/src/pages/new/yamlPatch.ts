// A form changes only the keys whose fields were edited. All other keys and comments stay.
import { isMap, isNode, isSeq, visit, type Document, type Node } from 'yaml';
import { isRecord } from '../../lib/json';
import { newWorkflowYaml, readWorkflow, STYLE } from '../editor/documents';

/** A map of a YAML document, in which all scalars are strings. */
export type Keys = Record<string, unknown>;
type Path = (string | number)[];

export const keysIn = (value: unknown): Keys => (isRecord(value) ? value : {});
export const textIn = (value: unknown) => (typeof value === 'string' ? value : '');
export const listTextIn = (value: unknown) => [value].flat().map(textIn).join(', ');
export const splitList = (text: string) =>
  text
    .split(',')
    .map((item) => item.trim())
    .filter(Boolean);

export const workflowKeys = (text: string) => keysIn(readWorkflow(text).workflow.toJSON());
export const jobKeys = (workflow: Keys) => keysIn(keysIn([workflow.jobs].flat()[0]).job);

const nameOf = (path: Path) => path.slice(path[1] === 'jobs' ? 4 : 1).join('.');
const contentOf = (node: unknown) => JSON.stringify(isNode(node) ? node.toJSON() : node);

/** Unlike the content, this tells `5` from `"5"`. */
function spellingOf(node?: Node) {
  const styles: unknown[] = [];
  visit(node ?? null, { Scalar: (_, { type }) => void styles.push(type) });
  return `${styles.join()} ${contentOf(node)}`;
}

/** The scalars and lists of a workflow, by their paths. */
function settingsOf(text: string) {
  const settings = new Map<string, { path: Path; node: Node }>();
  function add(node: unknown, path: Path) {
    if (isMap(node) && node.items.length)
      for (const { key, value } of node.items) add(value, [...path, String(key)]);
    else if (isSeq(node) && path.join() === 'workflow,jobs')
      node.items.forEach((item, i) => add(item, [...path, i]));
    else if (isNode(node)) settings.set(JSON.stringify(path), { path, node });
  }
  add(readWorkflow(text).workflow, ['workflow']);
  return settings;
}

function differences(a: string, b: string, identify = spellingOf) {
  const [before, after] = [settingsOf(a), settingsOf(b)];
  return [...new Map([...before, ...after])]
    .map(([key, { path }]) => ({ path, from: before.get(key)?.node, to: after.get(key)?.node }))
    .filter(({ from, to }) => identify(from) !== identify(to));
}

/** The settings of a source that a form would show wrongly, and those that it has no field for. */
export function compareWithForm(source: string, shown: object) {
  const all = differences(source, newWorkflowYaml(shown), contentOf);
  return {
    misread: all.filter(({ to }) => to).map(({ path }) => nameOf(path)),
    omitted: all.filter(({ to }) => !to).map(({ path }) => nameOf(path)),
  };
}

export const describeChanges = (before: string, after: string) =>
  differences(before, after).map(
    ({ path, to }) => `${nameOf(path)} is ${to ? contentOf(to) : 'removed'}`,
  );

/** An edit of an anchored value would also change its aliases. */
export function hasAliases(text: string) {
  let found = false;
  visit(readWorkflow(text).document, { Alias: () => void (found = true) });
  return found;
}

const conflictAt = (path: Path) =>
  new Error(
    `${nameOf(path)} was set outside this form, and saving would overwrite it. Reload the page, or change it in the YAML.`,
  );

function removeEmptyParents(document: Document, path: Path) {
  const parent = document.getIn(path.slice(0, -1));
  if (!isMap(parent) || parent.items.length) return;
  document.deleteIn(path.slice(0, -1));
  removeEmptyParents(document, path.slice(0, -1));
}

/** Applies the edits of a form. Throws if one would replace a value that the form did not show. */
export function patchYaml(source: string, shown: object, edited: object) {
  const edits = differences(newWorkflowYaml(shown), newWorkflowYaml(edited));
  if (!edits.length) return source;
  const { document } = readWorkflow(source);
  for (const { path, from, to } of edits) {
    const current = document.getIn(path, true);
    if (![from, to].map(contentOf).includes(contentOf(current))) throw conflictAt(path);
    if (to && isNode(current))
      Object.assign(to, { comment: current.comment, commentBefore: current.commentBefore });
    try {
      if (to) document.setIn(path, to);
      else document.deleteIn(path);
    } catch {
      // A parent of the key is not a map.
      throw conflictAt(path);
    }
  }
  for (const { path } of edits) removeEmptyParents(document, path);
  return document.toString(STYLE);
}
