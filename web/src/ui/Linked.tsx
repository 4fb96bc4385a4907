/** Punctuation at the end belongs to the sentence, not to the URL. */
const URL_PATTERN = /(https?:\/\/[^\s"'<>]*[^\s"'<>.,;:!?)\]}])/;

/** Renders text, with its `http` and `https` URLs as links. */
export function Linked({ text }: { text: string }) {
  return text.split(URL_PATTERN).map((part, i) =>
    i % 2 ? (
      <a key={i} className="url" href={part} target="_blank" rel="noreferrer">
        {part}
      </a>
    ) : (
      part
    ),
  );
}
