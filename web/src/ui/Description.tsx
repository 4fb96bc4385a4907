import { useQuery } from '@tanstack/react-query';
import { useCallback } from 'react';
import { Linked } from './Linked';

/** The Markdown description of a workflow or step. It is plain text until the renderer has loaded. */
export function Description({ text }: { text: string }) {
  const render = useQuery({
    queryKey: ['description renderer'],
    queryFn: async () => (await import('../pages/results/sanitize')).renderDescription,
    staleTime: 'static',
    enabled: /[\n*_`[#]/.test(text),
  }).data;
  const fill = useCallback(
    (element: HTMLElement | null) => void (render && element?.replaceChildren(render(text))),
    [render, text],
  );
  return render ? (
    <div ref={fill} className="description prose" tabIndex={0} />
  ) : (
    <p className="description">
      <Linked text={text} />
    </p>
  );
}
