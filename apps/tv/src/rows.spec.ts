import type { HomePage } from '@app/client';
import { expect, it } from 'vitest';
import { NO_HOME, withHome, withNewCatalog } from './rows.js';

const film = (filmId: string, isLate = false, isGone = false) =>
  ({
    filmId,
    film: isLate || isGone ? null : { id: filmId },
    degraded: isLate ? ['film'] : [],
  }) as unknown as HomePage['rows'][number]['cells'][number];
const page = (rows: Record<string, string>): HomePage => ({
  degraded: [],
  rows: Object.entries(rows).map(([id, films]) => ({
    id,
    title: id,
    degraded: films === '',
    cells: films.split('').map((one) => film(one)),
  })),
});
const shown = ({ rows }: typeof NO_HOME) => Object.fromEntries(rows.map(({ id, films }) => [id, films.join('')]));

it('fills rows that were late, and moves nothing that is on the screen', () => {
  const first = withHome(NO_HOME, page({ top: 'abc', drama: '', comedy: 'xyz' }));
  expect([shown(first), first.isPartial]).toEqual([{ top: 'abc', drama: '', comedy: 'xyz' }, true]);
  const second = withHome(first, page({ top: 'cbad', because: 'q', drama: 'def', comedy: '' }));
  expect(Object.entries(shown(second))).toEqual([
    ['top', 'abcd'],
    ['because', 'q'],
    ['drama', 'def'],
    ['comedy', 'xyz'],
  ]);
  expect(second.isPartial).toBe(false);
});

it('follows a new catalog, but keeps a row that failed to load', () => {
  const before = withHome(NO_HOME, page({ top: 'abc', drama: 'def', comedy: 'xyz' }));
  const after = withNewCatalog(before, page({ top: 'nb', drama: '', noir: 'q' }));
  expect([Object.entries(shown(after)).join(' '), after.isPartial]).toEqual(['top,nb drama,def noir,q', true]);
  const failed = { rows: [], degraded: [{ part: 'rows', cause: null, earlier: false, where: [] }] } as const;
  expect(withNewCatalog(before, failed)).toEqual({ ...before, isPartial: true });
  const empty = { degraded: [], rows: [{ id: 'top', title: '', degraded: false, cells: [] }] };
  expect(withNewCatalog(before, empty)).toEqual({ rows: [], isPartial: false });
});

it('leaves out films that the catalog lacks, but not those whose data is late', () => {
  const cells = [film('a'), film('late', true), film('gone', false, true)];
  expect(withHome(NO_HOME, { degraded: [], rows: [{ id: 'top', title: '', degraded: false, cells }] }).rows[0]!.films).toEqual([
    'a',
    'late',
  ]);
});
