import { useEffect } from 'react';
import { workflowHref } from './links';
import { browserHistory, navigate } from './url';

/** Replaces another ID of a renamed workflow in the URL, because events have the stored one. */
export function useStoredId(named: string, stored?: string) {
  useEffect(() => {
    const { href } = browserHistory().location;
    if (stored && stored !== named && href.split(/[/?#]/)[2] === named)
      navigate(href.replace(workflowHref(named), workflowHref(stored)), { replace: true });
  }, [named, stored]);
}
