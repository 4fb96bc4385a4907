import './welcome.css';
import { pageHref } from '../../lib/links';
import { ActionButton } from '../../ui/actions';
import { Code } from '../../ui/Code';
import { NoAccess } from '../../ui/NoAccess';
import { TypeIcon } from '../../ui/TypeIcon';
import { createSampleProject } from './sampleProject';

const PYTHON = `import tutti

@tutti.step(retries=2)
def greet(name: str) -> None:
    print("hello", name)

@tutti.workflow
def hello() -> None:
    greet("world")`;

const YAML = `tutti: 2
workflow:
  id: hello
  owner: me
  jobs:
    - job:
        id: greet
        type: shell
        script: echo hello`;

/** The home page of a server without workflows. */
export function Welcome() {
  return (
    <div className="welcome">
      <div>
        <h1>Create your first workflow</h1>
        <p className="soft">
          Tutti runs your pipelines on a schedule or when data arrives, with retries and logs for
          each step.
        </p>
      </div>
      <NoAccess />
      <div className="ways">
        <section className="panel">
          <h2 className="row">
            <TypeIcon type="Python" />
            Write Python
          </h2>
          <p className="soft">
            Turn functions into steps, and start them with <code>tutti run hello.py</code>.
          </p>
          <pre>
            <Code text={PYTHON} language="python" />
          </pre>
          <a className="btn" href={pageHref('/docs/guide/python')}>
            Open the Python guide
          </a>
        </section>
        <section className="panel">
          <h2 className="row">
            <TypeIcon type="Shell" />
            Write YAML
          </h2>
          <p className="soft">
            Connect scripts, SQL and containers in an editor that checks as you type.
          </p>
          <pre>
            <Code text={YAML} language="yaml" />
          </pre>
          <a className="btn" href={pageHref('/edit')}>
            Open the editor
          </a>
        </section>
        <section className="panel">
          <h2 className="row">
            <TypeIcon type="Copy" />
            Move data
          </h2>
          <p className="soft">Copy rows between databases, files and spreadsheets, without code.</p>
          <ol>
            <li>Choose a table, query or file</li>
            <li>Preview its rows</li>
            <li>Choose the target</li>
            <li>Run it now or on a schedule</li>
          </ol>
          <a className="btn" href={pageHref('/move')}>
            Open the form
          </a>
        </section>
      </div>
      <section className="panel sample">
        <div>
          <h2>Explore a sample project</h2>
          <p className="soft">
            Adds three workflows that only print text: an hourly load, a report that starts after
            it, and a failure for you to fix.
          </p>
        </div>
        <ActionButton
          label="Create the sample project"
          className="primary"
          requires={['admin', 'cluster']}
          run={createSampleProject}
        />
      </section>
    </div>
  );
}
