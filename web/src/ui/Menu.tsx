import {
  useEffect,
  useRef,
  useState,
  type CSSProperties,
  type KeyboardEvent,
  type ReactNode,
} from 'react';
import { Icon } from '../frame/Icon';

interface Props {
  label?: string;
  /** Shows the label instead of three dots. */
  hasText?: boolean;
  className?: string;
  /** Buttons and links. They stay mounted, so the command palette lists their actions. */
  children: ReactNode;
}

const WIDTH = 220;

function positionAt(button: HTMLElement): CSSProperties {
  const { top, bottom, right } = button.getBoundingClientRect();
  return {
    width: WIDTH,
    left: Math.max(8, right - WIDTH),
    ...(bottom > innerHeight * 0.7 ? { bottom: innerHeight - top + 4 } : { top: bottom + 4 }),
  };
}

/** A button that reveals the less common actions. */
export function Menu({ label = 'More actions', hasText, className = '', children }: Props) {
  const root = useRef<HTMLDivElement>(null);
  const button = useRef<HTMLButtonElement>(null);
  const [position, setPosition] = useState<CSSProperties>();
  const isOpen = !!position;
  useEffect(() => {
    if (!isOpen) return;
    const listeners = new AbortController();
    const options = { capture: true, signal: listeners.signal };
    const leave = ({ target }: Event) =>
      root.current?.contains(target as Node) || setPosition(undefined);
    const follow = () => button.current && setPosition(positionAt(button.current));
    for (const name of ['pointerdown', 'focusin']) addEventListener(name, leave, options);
    for (const name of ['scroll', 'resize']) addEventListener(name, follow, options);
    return () => listeners.abort();
  }, [isOpen]);

  function close() {
    setPosition(undefined);
    button.current?.focus();
  }
  function onKeyDown(event: KeyboardEvent) {
    if (!isOpen || !['Escape', 'ArrowDown', 'ArrowUp'].includes(event.key)) return;
    event.preventDefault();
    if (event.key === 'Escape') return close();
    const stops = [...event.currentTarget.querySelectorAll<HTMLElement>('a, button:enabled')];
    const next = stops.indexOf(event.target as HTMLElement) + (event.key === 'ArrowUp' ? -1 : 1);
    stops.at(next % stops.length)?.focus();
  }
  return (
    <div ref={root} className="menu" onKeyDown={onKeyDown}>
      <button
        ref={button}
        type="button"
        className={`btn ${hasText ? '' : 'icon'} ${className}`}
        aria-label={label}
        aria-expanded={isOpen}
        onClick={({ currentTarget }) => setPosition(isOpen ? undefined : positionAt(currentTarget))}
      >
        {hasText && label}
        <Icon name={hasText ? 'chevron' : 'dots'} />
      </button>
      <div className="menu-items" hidden={!isOpen} style={position} onClick={close}>
        {children}
      </div>
    </div>
  );
}
