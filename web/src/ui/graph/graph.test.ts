import { expect, test } from 'vitest';
import { collapse, findGroups } from './groups';
import { layOut } from './layout';
import { edgeId, type Box } from './types';

const overlap = (a: Box, b: Box) =>
  a.left < b.left + b.width &&
  b.left < a.left + a.width &&
  a.top < b.top + b.height &&
  b.top < a.top + a.height;

test('in random graphs with groups and cycles, nothing overlaps and each edge joins its boxes', () => {
  let seed = 1;
  const random = (n: number) => (seed = (seed * 48_271) % 2_147_483_647) % n;
  for (let round = 0; round < 100; round++) {
    const ids = Array.from(
      { length: 1 + random(25) },
      (_, i) => `${['', 'a.', 'a.b.', 'c.'][random(4)]}${i}`,
    );
    const pick = () => ids[random(ids.length)] ?? '';
    const links = ids.map(() => ({ from: pick(), to: pick(), label: random(4) ? '' : 'if x' }));
    const { items, edges } = collapse(
      ids.map((id) => ({ id })),
      links,
      findGroups(ids, links),
      () => random(4) > 0,
    );
    const vertical = round % 2 === 0;
    const { boxes, routes, labels } = layOut({
      nodes: items.map((item) => ({ ...item, width: 100, height: 40 })),
      edges,
      vertical,
    });
    const boxOf = (id: string) => boxes.get(id) as Box;
    const solid = [
      ...items.filter(({ isOpen }) => !isOpen).map(({ id }) => boxOf(id)),
      ...labels.values(),
    ];
    expect(solid.filter((a) => solid.some((b) => a !== b && overlap(a, b)))).toEqual([]);
    for (const group of items.filter(({ isOpen }) => isOpen))
      for (const { id } of items.filter(({ isOpen }) => !isOpen))
        expect(overlap(boxOf(id), boxOf(group.id))).toBe(id.startsWith(group.id.slice(0, -1)));
    for (const edge of edges) {
      const port = ({ left, top }: Box, side: number) =>
        vertical ? { x: left + 50, y: top + 40 * side } : { x: left + 100 * side, y: top + 20 };
      const route = routes.get(edgeId(edge));
      expect([route?.[0], route?.at(-1)]).toEqual([
        port(boxOf(edge.from), 1),
        port(boxOf(edge.to), 0),
      ]);
    }
  }
});

test('prefixes with underscores are groups only if they are stages of a large graph', () => {
  const ids = Array.from({ length: 30 }, (_, i) => `${i < 15 ? 'stg' : 'fct'}_${i}`);
  const forward = { from: 'stg_0', to: 'fct_15' };
  expect(findGroups(ids, [forward]).get('stg_0')).toEqual(['stg_*']);
  expect(findGroups(ids, [forward, { from: 'fct_16', to: 'stg_1' }]).size).toBe(0);
  expect(findGroups(ids.slice(0, 20), [forward]).size).toBe(0);
});
