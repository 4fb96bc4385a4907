import { useEffect, useEffectEvent, useState } from 'react';
import { previewSource } from '../../api/probes';
import type { PreviewRequest } from '../../api/types';
import { toJson } from '../../lib/json';
import { uploadBundle, type Bundle } from '../new/bundle';
import type { Keys } from '../new/yamlPatch';

/** The Copy step of a form, as it is filled in. */
export interface Load {
  workflow: string;
  request: PreviewRequest;
  bundle?: Bundle;
  /** Absent if the form has no column types. An empty type is inferred. */
  setType?: (column: string, type: string) => void;
}

export interface Preview {
  busy?: boolean;
  waitsFor?: string;
  artifact?: Keys;
  error?: unknown;
  /** Of this or an earlier request of the round, so that a type which fails can be changed back. */
  lastArtifact?: Keys;
}

/** Runs a preview for each request and round, and stops it when they change or the component goes. */
export function usePreview(load: Load | false, round = 0): Preview {
  const key = load && toJson([round, load.request]);
  const [state, setState] = useState<Preview & { key?: typeof key; round?: number }>({});
  const lastArtifact = state.round === round ? state.lastArtifact : undefined;
  const run = useEffectEvent(async (signal: AbortSignal) => {
    if (!load) return;
    const update = (next: Preview) =>
      signal.aborted ||
      setState({ ...next, key, round, lastArtifact: next.artifact ?? lastArtifact });
    const onWait = (waitsFor?: string) => update({ busy: true, waitsFor });
    onWait();
    try {
      await uploadBundle(load.workflow, load.bundle);
      const result = await previewSource(load.workflow, load.request, { signal, onWait });
      update(result.ok ? { artifact: result.data ?? {} } : { error: new Error(result.message) });
    } catch (error) {
      update({ error });
    }
  });
  useEffect(() => {
    const controller = new AbortController();
    void run(controller.signal);
    return () => controller.abort();
    // eslint-disable-next-line react-hooks/exhaustive-deps -- An effect event is no dependency.
  }, [key]);
  if (!load) return {};
  return state.key === key ? state : { busy: true, lastArtifact };
}
