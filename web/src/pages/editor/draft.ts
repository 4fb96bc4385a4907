import { PATH_PREFIX } from '../../lib/prefix/paths';
import { ENVIRONMENT } from '../../lib/scope';

/** A text that is not pushed yet, and the versions that were in force and the latest when editing began. */
export interface Draft {
  text: string;
  base?: number;
  latest?: number;
}

// Drafts last as long as the tab. Where storage is forbidden or full, as long as the page.
const drafts = new Map<string, Draft | undefined>();

export function loadDraft(key: string) {
  if (drafts.has(key)) return drafts.get(key);
  try {
    return (
      (JSON.parse(
        sessionStorage.getItem(`tutti-draft${PATH_PREFIX}${ENVIRONMENT}-${key}`) ?? 'null',
      ) as Draft | null) ?? undefined
    );
  } catch {
    return undefined;
  }
}

export function saveDraft(key: string, draft?: Draft) {
  drafts.set(key, draft);
  try {
    sessionStorage.removeItem(`tutti-draft${PATH_PREFIX}${ENVIRONMENT}-${key}`);
    if (draft)
      sessionStorage.setItem(
        `tutti-draft${PATH_PREFIX}${ENVIRONMENT}-${key}`,
        JSON.stringify(draft),
      );
  } catch {
    // The map has it.
  }
}
