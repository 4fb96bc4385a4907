import { useRef } from 'react';

/** Shows a Metaflow card. Its scripts run in a frame with an opaque origin. */
export function Card({ name, html }: { name: string; html: string }) {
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
