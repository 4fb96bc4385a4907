import DOMPurify from 'dompurify';
import { Marked } from 'marked';

/** Returns the URL for a name in a document, such as an attached image. */
export type ResolveUrl = (name: string, use: 'image' | 'link') => string | undefined;

// No styles, classes, ids or forms: a document must not imitate or cover the page around it.
const ALLOWED_TAGS = (
  'a abbr b blockquote br caption code dd del details div dl dt em figcaption figure ' +
  'h1 h2 h3 h4 h5 h6 hr i img ins kbd li mark ol p pre s samp small span strong sub summary sup ' +
  'table tbody td tfoot th thead tr u ul'
).split(' ');
const ALLOWED_ATTR = 'align alt colspan href open rowspan src start title width'.split(' ');

const markdown = new Marked({ renderer: { checkbox: ({ checked }) => (checked ? '☑ ' : '☐ ') } });

export const markdownToHtml = (text: string) => markdown.parse(text, { async: false });

const isExternal = (url: string) => /^(https?:\/\/|mailto:)/i.test(url);

function replaceTag(element: Element, tag: string) {
  const replacement = element.ownerDocument.createElement(tag);
  for (const { name, value } of element.attributes) replacement.setAttribute(name, value);
  replacement.append(...element.childNodes);
  element.replaceWith(replacement);
}

/** Images from other sites become links, so that viewing a report contacts no other server. */
function rewriteImage(image: HTMLImageElement, resolve: ResolveUrl) {
  const source = image.getAttribute('src') ?? '';
  const url = /^data:image\//i.test(source) ? source : resolve(source, 'image');
  image.alt ||= 'Image';
  if (url) return image.setAttribute('src', url);
  const link = image.ownerDocument.createElement('a');
  link.setAttribute('href', source);
  link.textContent = `[${image.alt}]`;
  image.replaceWith(link);
}

function rewriteLink(link: HTMLAnchorElement, resolve: ResolveUrl) {
  const target = link.getAttribute('href') ?? '';
  const url = isExternal(target) ? target : resolve(target, 'link');
  if (!url) return link.removeAttribute('href');
  link.setAttribute('href', url);
  link.target = '_blank';
  link.rel = 'noopener noreferrer';
}

/** Turns HTML that a step produced into inert text, tables, images and links. */
export function sanitize(html: string, resolve: ResolveUrl) {
  const fragment =
    DOMPurify.sanitize(html, {
      ALLOWED_TAGS,
      ALLOWED_ATTR,
      ALLOW_ARIA_ATTR: false,
      ALLOW_DATA_ATTR: false,
      // Jupyter refers to the images of a cell as `attachment:NAME`.
      ALLOWED_URI_REGEXP: /^(?:(?:https?|mailto|attachment):|[^:/?#]*(?:[/?#]|$))/i,
      RETURN_DOM_FRAGMENT: true,
    }) ?? new DocumentFragment();
  for (const image of fragment.querySelectorAll('img')) rewriteImage(image, resolve);
  for (const link of fragment.querySelectorAll('a')) rewriteLink(link, resolve);
  // The page has the first two levels.
  for (const heading of fragment.querySelectorAll('h1, h2, h3, h4, h5, h6'))
    replaceTag(heading, `h${Math.min(6, Number(heading.tagName[1]) + 2)}`);
  for (const header of fragment.querySelectorAll('th:empty')) replaceTag(header, 'td');
  return fragment;
}

const withoutHtml = new Marked({ tokenizer: { html: () => undefined, tag: () => undefined } });

/** In a description, `<table>` is a placeholder, so HTML stays text. */
export function renderDescription(text: string) {
  const fragment = sanitize(withoutHtml.parse(text, { async: false }), () => undefined);
  for (const heading of fragment.querySelectorAll('h3, h4, h5, h6')) replaceTag(heading, 'h2');
  return fragment;
}
