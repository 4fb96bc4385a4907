import { setQuery, useUrlQuery } from '../lib/url';

/** A list of choices for the field `name` of the URL's query. */
export function SelectFilter(props: {
  name: string;
  label: string;
  options: Record<string, string>;
}) {
  const { name, label, options } = props;
  const value = useUrlQuery()[name] ?? '';
  const all = Object.hasOwn(options, value) ? options : { ...options, [value]: value };
  return (
    <select
      className="field"
      aria-label={label}
      value={value}
      onChange={(event) => setQuery({ [name]: event.target.value, after: '' })}
    >
      {Object.entries(all).map(([option, text]) => (
        <option key={option} value={option}>
          {text}
        </option>
      ))}
    </select>
  );
}
