import { useEffect, useRef, type ComponentProps } from 'react';
import { setQuery, useUrlQuery } from '../lib/url';

/** A field whose text is the member `name` of the URL's query. The key `/` goes to it. */
export function SearchField({
  name,
  label,
  resets = 'after',
  ...rest
}: {
  name: string;
  label: string;
  /** Another member of the query, which a new search removes. */
  resets?: string;
} & ComponentProps<'input'>) {
  const value = useUrlQuery()[name] ?? '';
  const input = useRef<HTMLInputElement>(null);
  const pending = useRef(0);
  useEffect(() => {
    if (input.current && !pending.current) input.current.value = value;
  }, [value]);
  useEffect(() => () => clearTimeout(pending.current), []);

  const change = (text: string) => {
    const { pathname } = location;
    clearTimeout(pending.current);
    pending.current = window.setTimeout(() => {
      pending.current = 0;
      // The field outlives its address while the next page is read.
      if (location.pathname === pathname)
        setQuery({ [name]: text, [resets]: '' }, { replace: value !== '' });
    }, 200);
  };
  return (
    <input
      ref={input}
      type="search"
      className="field"
      aria-label={label}
      placeholder={label}
      onChange={(event) => change(event.target.value)}
      {...rest}
    />
  );
}
