import { autocompletion, type CompletionContext } from '@codemirror/autocomplete';
import { defaultKeymap, history, historyKeymap } from '@codemirror/commands';
import { yaml } from '@codemirror/lang-yaml';
import { HighlightStyle, syntaxHighlighting } from '@codemirror/language';
import { lintKeymap, setDiagnostics } from '@codemirror/lint';
import { searchKeymap } from '@codemirror/search';
import { EditorView, keymap, lineNumbers } from '@codemirror/view';
import { tags } from '@lezer/highlight';
import { useEffect, useImperativeHandle, useRef, type Ref } from 'react';
import type { Finding } from '../../api/types';
import { completionsAfter, type Vocabulary } from './completion';
import { findingsOf, plainMessage, rangeOf, type CheckedText } from './validation';

export interface EditorHandle {
  /** Can be undone like typing. */
  replace: (text: string) => void;
  show: (place: Finding) => void;
}

interface Props {
  ref: Ref<EditorHandle>;
  /** Read once; later changes go through the handle. */
  text: string;
  validation?: CheckedText;
  vocabulary: Vocabulary;
  onChange: (text: string) => void;
}

const colours = HighlightStyle.define([
  { tag: tags.propertyName, color: 'var(--run-text)' },
  { tag: tags.string, color: 'var(--ok-text)' },
  { tag: tags.labelName, color: 'var(--retry-text)' },
  { tag: tags.comment, color: 'var(--ink-3)' },
]);

export function CodeEditor(props: Props) {
  const { ref, validation } = props;
  const parent = useRef<HTMLDivElement>(null);
  const view = useRef<EditorView>(null);
  const latest = useRef(props);
  useEffect(() => {
    latest.current = props;
  });

  useEffect(() => {
    const complete = (context: CompletionContext) => {
      const from = context.matchBefore(/\w+/)?.from;
      if (from === undefined && !context.explicit) return null;
      const options = completionsAfter(
        context.state.sliceDoc(0, context.pos),
        latest.current.vocabulary,
      );
      // Without `validFor`, the list ignores clicks and Enter for a moment after each letter.
      return options.length ? { from: from ?? context.pos, options, validFor: /^\w*$/ } : null;
    };
    const made = new EditorView({
      parent: parent.current ?? undefined,
      doc: latest.current.text,
      extensions: [
        lineNumbers(),
        history(),
        yaml(),
        syntaxHighlighting(colours),
        autocompletion({ override: [complete], icons: false }),
        keymap.of([...defaultKeymap, ...historyKeymap, ...searchKeymap, ...lintKeymap]),
        EditorView.contentAttributes.of({ 'aria-label': 'Definition in YAML', tabindex: '0' }),
        EditorView.updateListener.of(({ docChanged, state }) => {
          if (docChanged) latest.current.onChange(state.doc.toString());
        }),
      ],
    });
    view.current = made;
    return () => made.destroy();
  }, []);

  useEffect(() => {
    const editor = view.current;
    if (!editor || validation?.text !== editor.state.doc.toString()) return;
    const marks = findingsOf(validation)
      .filter(({ line }) => line)
      .map((each) => ({
        ...rangeOf(validation.text, each),
        severity: each.severity,
        message: plainMessage(each),
      }));
    editor.dispatch(setDiagnostics(editor.state, marks));
  }, [validation]);

  useImperativeHandle(ref, () => ({
    replace(insert) {
      view.current?.dispatch({ changes: { from: 0, to: view.current.state.doc.length, insert } });
    },
    show(place) {
      const { from, to } = rangeOf(view.current?.state.doc.toString() ?? '', place);
      view.current?.dispatch({ selection: { anchor: from, head: to }, scrollIntoView: true });
      view.current?.focus();
    },
  }));
  return <div className="code" ref={parent} />;
}
