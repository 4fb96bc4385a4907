/** A tree of steps, each with up to three successors. One step, by default the root, has the given keys. */
export function manySteps(id: string, count: number, keys: object = {}, index = 0) {
  const jobs = Array.from({ length: count }, (_, i) => {
    const next = [1, 2, 3].map((k) => 3 * i + k).filter((n) => n < count);
    return {
      job: {
        id: `table_${i}`,
        type: 'noop',
        transition: next.map((n) => `table_${n}`),
        ...(i === index && keys),
      },
    };
  });
  return JSON.stringify({ workflow: { id, owner: 'tom', jobs } });
}
