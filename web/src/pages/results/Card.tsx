import { useQuery } from '@tanstack/react-query';
import { useId, useRef } from 'react';
import { Loaded } from '../../ui/states';
import { needsPlotly, withPlotly } from './plotly';

interface Props {
  name: string;
  html: string;
}

/** Shows an HTML page, which must not change. Its scripts run in a frame with an opaque origin. */
export function Card({ name, html }: Props) {
  const page = useQuery({
    queryKey: ['card', useId()],
    queryFn: async () => (needsPlotly(html) ? withPlotly(html) : html),
    staleTime: 'static',
    gcTime: 0,
  });
  return <Loaded query={page}>{(complete) => <Frame name={name} html={complete} />}</Loaded>;
}

function Frame({ name, html }: Props) {
  // Writing the card loads the frame again.
  const isSent = useRef(false);
  return (
    <iframe
      className="card-frame"
      title={name}
      src="/card-frame.html"
      sandbox="allow-scripts"
      onLoad={({ currentTarget }) => {
        if (!isSent.current) currentTarget.contentWindow?.postMessage(html, '*');
        isSent.current = true;
      }}
    />
  );
}
