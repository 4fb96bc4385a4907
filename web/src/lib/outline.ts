// The steps of a definition as its author wrote them: without generated steps, and with conditions.
import type { StepBody } from '../api/types';
import { taskTitleOf } from './airflow';
import { neighborsOf, type Edge } from './dag';
import { unwrapSteps } from './steps';

type Step = Omit<StepBody, 'type'> & { type: string };

const successorsOf = (step?: Step) => Object.entries(step?.transition?.successors ?? {});
const isNoOp = (step: Step) => /^noop$/i.test(step.type);

export const isGenerated = (step: Step) => !!step.generated;

function withoutParentheses(text: string): string {
  let depth = 0;
  const end = text.split('').findIndex((c) => !(depth += Number(c === '(') - Number(c === ')')));
  return end > 0 && end === text.length - 1 ? withoutParentheses(text.slice(1, -1)) : text;
}

/** An expression without the code that only reads its values. */
export function readable(expression: string) {
  const text = withoutParentheses(
    expression
      .trim()
      .replace(/params\.getFromStep\('([^']+)', *'value'\)/g, '$1')
      .replace(/params\.getFromStep\('([^']+)', *'([^']+)'\)/g, '$1.$2')
      .replace(/params\['(\w+)'\]/g, '$1'),
  );
  // The SDK writes `and` and `or` as conditional expressions.
  const [, test, yes, no] =
    /^(\w+|\([^()]*\)) \? (\w+|\([^()]*\)) : (\w+|\([^()]*\))$/.exec(text) ?? [];
  if (yes === 'true') return `${test} || ${no}`;
  if (yes === 'false') return no === 'true' ? `!${test}` : `!${test} && ${no}`;
  return no === 'false' ? `${test} && ${yes}` : text;
}

const words = (name: string) => name.toLowerCase().replaceAll('_', ' ');
const joined = (...parts: (string | false | undefined)[]) =>
  parts.filter(Boolean).join(', ') || undefined;

/** When each step runs, if not simply after its upstream steps have succeeded. */
export function conditionsOf(steps: Step[], isHidden: (step: Step) => boolean) {
  const conditions = new Map(
    steps.map(({ id, trigger_rule: rule, runs_on, if: test }) => [
      id,
      joined(
        rule && rule !== 'ALL_SUCCESS' && words(rule),
        runs_on && `on ${words(runs_on)}`,
        test && `if ${readable(test)}`,
      ),
    ]),
  );
  for (const step of steps.filter(isHidden))
    for (const [to, test] of successorsOf(step)) {
      const gate = test === 'condition' && step.params?.condition?.expression;
      const isFinally = isNoOp(step) && step.lifecycle === 'TEARDOWN';
      const inherited = isFinally ? 'finally' : conditions.get(step.id);
      conditions.set(to, joined(inherited, gate && `if ${readable(gate)}`, conditions.get(to)));
    }
  return conditions;
}

/** Edges lead past hidden steps. A condition labels the edges into its step, or else tags the step. */
export function outlineOf<S extends Step>(
  all: S[],
  isHidden: (step: Step) => boolean = isGenerated,
) {
  const hidden = new Map(
    (all.every(isHidden) ? [] : all.filter(isHidden)).map((step) => [step.id, step]),
  );
  const steps = all.filter(({ id }) => !hidden.has(id));
  const conditions = conditionsOf(all, ({ id }) => hidden.has(id));
  const links = steps.flatMap((step) => {
    const reached = new Map(successorsOf(step));
    for (const [id, test] of reached)
      for (const [next] of successorsOf(hidden.get(id)))
        if (!reached.has(next)) reached.set(next, test);
    return [...reached]
      .filter(([to]) => !hidden.has(to))
      .map(([to, test]) => ({
        from: step.id,
        to,
        label: joined(
          String(test) !== 'true' && `if ${readable(String(test))}`,
          conditions.get(to),
        ),
        isOptional: String(test) === 'true' && !step.transition?.successors?.[to],
      }));
  });
  const successors = neighborsOf(links, 'downstream');
  const isImplied = ({ from, to }: Edge) => {
    const reached = new Set(successors.get(from)?.filter((id) => id !== to));
    for (const id of reached) successors.get(id)?.forEach((next) => reached.add(next));
    return reached.has(to);
  };
  const edges = [
    ...links.filter((link) => !(link.isOptional && isImplied(link))),
    ...steps.flatMap(({ id, hook_for }) =>
      hook_for ? { from: hook_for, to: id, label: conditions.get(id) } : [],
    ),
  ];
  const targets = new Set(edges.map(({ to }) => to));
  const tagOf = ({ id, lifecycle, steps: body = [] }: Step) =>
    joined(
      lifecycle && words(lifecycle),
      !targets.has(id) && conditions.get(id),
      // The Python SDK names a loop after its variable, which does not say what it runs.
      ...(id.startsWith('each_') ? unwrapSteps(body) : []).map(
        (step) => !isGenerated(step) && step.id,
      ),
    );
  return {
    steps: steps.map((step) => ({ ...step, tag: tagOf(step), title: taskTitleOf(step) })),
    edges,
  };
}
