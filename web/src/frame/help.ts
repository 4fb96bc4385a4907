import { browserHistory } from '../lib/url';

/** The page of the manual for each first segment of a URL. */
const TOPICS: Record<string, string> = {
  '': 'guide/on-call',
  catalog: 'guide/catalog',
  s: 'guide/signals',
  edit: 'guide/workflows',
  new: 'guide/forms',
  move: 'guide/forms',
  connections: 'guide/connections',
  secrets: 'guide/secrets',
  cluster: 'operate/cluster',
};

export const helpTopic = () =>
  TOPICS[browserHistory().location.pathname.split('/')[1] ?? ''] ?? 'guide/web';
