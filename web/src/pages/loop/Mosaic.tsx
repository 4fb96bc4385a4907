import { useMemo } from 'react';
import { get } from '../../api/client';
import { useApi } from '../../api/queries';
import type { Iteration, Paged } from '../../api/types';
import { useCommands } from '../../lib/commands';
import { toast } from '../../lib/feedback';
import { count, duration, plural } from '../../lib/format';
import { useDebounced, useSize } from '../../lib/hooks';
import type { Place } from '../../lib/links';
import { statusOf } from '../../lib/status';
import { navigate, setQuery, useUrlQuery } from '../../lib/url';
import { SearchField } from '../../ui/SearchField';
import { Status } from '../../ui/status';
import { Canvas } from './Canvas';
import { durationCode, FILTERS, fromBase64, nextFailure, STATUSES } from './cells';
import { clamp, frameOf, gridOf, pointOf } from './geometry';
import { hrefOf, labelOf } from './iteration';
import { Axes, Marks, Minimap } from './Overlay';
import { tonesOf } from './paint';
import type { Cause, Durations, Loop } from './types';
import { useGestures } from './useGestures';
import { closeUp, useViewport } from './useViewport';

interface Props {
  route: string;
  place: Place;
  loop: Loop;
  took?: Durations;
  causes: Cause[];
  highlight?: Cause;
}

function useTones({ loop: { cells }, took, highlight }: Props) {
  const { by, status } = useUrlQuery();
  const durations = useMemo(() => took && fromBase64(took.durations), [took]);
  return useMemo(() => {
    // The server lists only so many ranges. Of a cause with more, all failures are shown.
    const listed = highlight?.ranges.reduce((sum, [first, last]) => sum + last - first + 1, 0);
    return tonesOf(cells, {
      durations,
      byDuration: by === 'duration',
      scale: [durationCode(took?.histogram[0]?.ms ?? 0), durationCode(took?.p99_ms ?? 0)],
      only: FILTERS.find(({ filter }) => filter === (highlight ? 'failed' : status))?.codes,
      ranges: listed === highlight?.count ? highlight?.ranges : undefined,
    });
  }, [cells, durations, took, by, status, highlight]);
}

export function Mosaic(props: Props) {
  const { route, place, loop, causes } = props;
  const total = loop.cells.length;
  const axes = loop.loop_params.filter(({ size }) => size > 1);
  const [measure, { width }] = useSize();
  const frame = frameOf(gridOf(total, axes), width, clamp(width / 4.1, 190, 380));
  const tones = useTones(props);
  const viewport = useViewport(frame, total);
  const { view, mark, change } = viewport;

  const find = (where: string | number, then: (first: Iteration) => void) =>
    get<Paged<Iteration>>(`${route}/iterations`, { where, first: 1 }).then(
      ({ elements: [first] }) => (first ? then(first) : toast(`No iteration has ${where}`)),
      (error: Error) => toast(error.message),
    );
  const { area, handlers, hover, zoom, fit } = useGestures(
    frame,
    total,
    viewport,
    (index) =>
      void find(index + 1, (it) => {
        const href = hrefOf(place, it);
        return href ? navigate(href) : toast(`${labelOf(it)} has not begun`);
      }),
  );
  const goTo = (index: number) => {
    if (index < 0) return toast('No iteration has failed');
    change(closeUp(frame, index));
    area.current?.querySelector('canvas')?.focus();
  };
  useCommands([
    { label: 'Next failure', key: 'f', run: () => goTo(nextFailure(loop.cells, mark)) },
  ]);

  const told = hover >= 0 ? hover : mark;
  const point = pointOf(frame, view, told);
  const counts = Object.entries(loop.counts).map(
    ([status, n]) => `${statusOf(status).word}: ${count(n)}.`,
  );
  return (
    <section className="panel mos" aria-label="All iterations">
      <Header
        loop={loop}
        zoom={zoom}
        fit={fit}
        search={(where) => void find(where, (it) => goTo(it.iteration - 1))}
      />
      <div ref={measure} className="plot">
        <div ref={area} style={{ width: frame.width, height: frame.height }}>
          {width > 0 && (
            <Canvas
              {...{ tones, frame, view, ...handlers }}
              tabIndex={0}
              role="img"
              style={{ touchAction: view.zoom > 1 ? 'none' : 'pan-y' }}
              aria-label={`Mosaic of ${plural(total, 'iteration')}. ${counts.join(' ')} Arrow keys move, plus and minus zoom, Enter opens. The table below has the same data.`}
            />
          )}
          <svg aria-hidden="true">
            <Axes {...{ axes, total, frame, view }} />
            <Marks {...{ causes, mark, frame, view }} />
          </svg>
          <Minimap {...{ tones, frame, view }} />
          {point && (
            <div
              className="tip"
              role="status"
              style={{ left: Math.min(point[0] + 14, width - 260), top: point[1] + 18 }}
            >
              <Tip route={route} index={told} status={STATUSES[loop.cells[told] ?? 0] ?? ''} />
            </div>
          )}
        </div>
      </div>
    </section>
  );
}

interface HeaderProps {
  loop: Loop;
  zoom: (factor: number) => void;
  fit: () => void;
  search: (where: string) => void;
}

function Header({ loop: { total, loop_params: axes }, zoom, fit, search }: HeaderProps) {
  const byDuration = useUrlQuery().by === 'duration';
  const sizes = axes
    .map(({ name, size }) => `${count(size)} ${name}`)
    .reverse()
    .join(' × ');
  return (
    <header>
      <h2>{plural(total, 'iteration')}</h2>
      <span className="dim cut grow">
        {byDuration
          ? 'the stronger the blue, the longer it took'
          : `${axes.length > 1 ? `${sizes}, ` : ''}each cell one iteration`}
      </span>
      <div className="aside wrap">
        <SearchField
          name="where"
          label="Find iterations by their params"
          className="field mono"
          placeholder={
            axes.map(({ name, values }) => `${name}=${values[0]}`).join(' ') ||
            'name=value, or a number'
          }
          onKeyDown={({ key, currentTarget }) => key === 'Enter' && search(currentTarget.value)}
        />
        <div className="sw" role="group" aria-label="Colour by">
          <button aria-pressed={!byDuration} onClick={() => setQuery({ by: '' })}>
            Status
          </button>
          <button aria-pressed={byDuration} onClick={() => setQuery({ by: 'duration' })}>
            Duration
          </button>
        </div>
        <div className="sw" role="group" aria-label="Zoom">
          <button aria-label="Zoom out" onClick={() => zoom(0.5)}>
            −
          </button>
          <button aria-label="Zoom in" onClick={() => zoom(2)}>
            +
          </button>
          <button onClick={fit}>Fit</button>
        </div>
      </div>
    </header>
  );
}

function Tip({ route, index, status }: { route: string; index: number; status: string }) {
  const rests = useDebounced(index, 80) === index;
  const it = useApi<Paged<Iteration>>(rests && `${route}/iterations`, {
    query: { where: index + 1 },
  }).data?.elements[0];
  return (
    <>
      <b className="mono">{it ? labelOf(it) : `iteration ${index + 1}`}</b>
      <p>
        <Status status={status} />
        {it?.duration_ms !== undefined && ` · ${duration(it.duration_ms)}`}
      </p>
      {it?.message}
    </>
  );
}
