import type { ComponentType } from 'react';
import { account } from '../../api/client';
import { useAllowed, useDenial, type Permission } from '../../api/permissions';
import { Page } from '../../frame/Page';
import { useSegments, useUrlQuery } from '../../lib/url';
import { SearchField } from '../../ui/SearchField';
import { Empty, Loading } from '../../ui/states';
import './admin.css';
import { Audit } from './Audit';
import { Backups } from './Backups';
import { Breakpoints } from './Breakpoints';
import { Limits } from './Limits';
import { Roles } from './Roles';
import { Sinks } from './Sinks';
import { Sources } from './Sources';
import { ADMIN_TABS, type AdminTab } from './tabs';
import { Templates } from './Templates';
import { Tokens } from './Tokens';

interface Tab {
  Content: ComponentType;
  cli: string;
  help: string;
  /** The permission to read the tab. */
  requires?: Permission;
  /** It can be narrowed to a project, and the same role on that project is then enough. */
  hasProjects?: boolean;
}

const ADMIN: Permission = ['admin', 'cluster'];
const VIEW: Permission = ['view', 'cluster'];

const TABS: Record<AdminTab, Tab> = {
  roles: { Content: Roles, cli: 'role list', help: 'operate/roles' },
  tokens: { Content: Tokens, cli: 'token list', help: 'operate/login#api-tokens' },
  sources: { Content: Sources, cli: 'source list', help: 'guide/sources' },
  sinks: { Content: Sinks, cli: 'sink list', help: 'guide/sinks', requires: ADMIN },
  limits: {
    Content: Limits,
    cli: 'permits',
    help: 'guide/limits',
    requires: VIEW,
    hasProjects: true,
  },
  breakpoints: {
    Content: Breakpoints,
    cli: 'break',
    help: 'guide/on-call#pause-a-step-at-a-breakpoint',
  },
  templates: { Content: Templates, cli: 'template list', help: 'guide/templates' },
  backups: { Content: Backups, cli: 'backup status', help: 'operate/backup', requires: VIEW },
  audit: {
    Content: Audit,
    cli: 'audit',
    help: 'operate/security#audit-log',
    requires: ADMIN,
    hasProjects: true,
  },
};

const isTab = (name: string): name is AdminTab => Object.hasOwn(TABS, name);

function TabContent({ tab: { Content, requires, hasProjects } }: { tab: Tab }) {
  const { project } = useUrlQuery();
  const permission: Permission | undefined =
    requires && hasProjects && project ? [requires[0], `project:${project}`] : requires;
  const isAllowed = useAllowed(permission);
  const denial = useDenial(permission ?? false);
  if (denial) return <Empty title="You cannot view this page">{denial}</Empty>;
  return isAllowed ? <Content /> : <Loading />;
}

export default function AdminPage() {
  const [segment = ''] = useSegments();
  const name = isTab(segment) ? segment : 'roles';
  const tab = TABS[name];
  return (
    <Page
      className="p-admin"
      crumbs={[{ label: 'Administration', href: '/admin' }, { label: ADMIN_TABS[name] }]}
      cli={`tutti ${tab.cli}`}
      help={tab.help}
    >
      <h1>{ADMIN_TABS[name]}</h1>
      <nav className="tabs" aria-label="Administration">
        {Object.entries(ADMIN_TABS).map(([each, label]) => (
          <a key={each} href={`/admin/${each}`} aria-current={each === name ? 'page' : undefined}>
            {label}
          </a>
        ))}
      </nav>
      {!account.get() && ['roles', 'tokens', 'audit'].includes(name) && (
        <p className="why">
          <span>
            <a href="/docs/operate/login">Authentication</a> is disabled, so everyone can do
            everything and most changes are not audited.
          </span>
        </p>
      )}
      {tab.hasProjects && <SearchField name="project" label="Project" type="text" />}
      <TabContent tab={tab} />
    </Page>
  );
}
