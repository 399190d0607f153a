import { describe, expect, it } from 'vitest';
import {
  EMPTY,
  filmsOf,
  isUnsure,
  type ShownList,
  type PendingEdit,
  withList,
  withOutcome,
  withoutForgotten,
  withEdit,
} from './shown-list.js';

const favorites = (films: string) =>
  films.split('').map((filmId) => ({ filmId, addedAt: '', addedFrom: { zone: null, device: null } }));
const listed = (films: string): ShownList => withList(EMPTY, favorites(films), null);
const edit = (list: ShownList, type: PendingEdit['type'], film: string, to: PendingEdit['to'] = 'first', id = 1) =>
  withEdit(list, { id, film, type, to });
const shown = (list: ShownList) => filmsOf(list).join('');

describe('my list', () => {
  it('shows what this TV asked for at once', () => {
    expect(shown(edit(EMPTY, 'add', 'n'))).toBe('n');
    expect(shown(edit(listed('abc'), 'add', 'n'))).toBe('nabc');
    expect(shown(edit(listed('abc'), 'remove', 'b'))).toBe('ac');
    expect(shown(edit(listed('abc'), 'move', 'c', { before: 'b' }))).toBe('acb');
    expect(shown(edit(listed('abc'), 'move', 'a', { after: 'b' }))).toBe('bac');
  });

  it('never flickers between the answer and the event, whichever comes first', () => {
    const asked = edit(listed('abc'), 'add', 'n');
    const answered = withOutcome(asked, 1, 'done');
    // Another device was faster.
    const other = withList(answered, favorites('abcd'), [{ type: 'added', filmId: 'd' }]);
    expect([shown(answered), shown(other)]).toEqual(['nabc', 'nabcd']);
    const heard = withList(asked, favorites('nabc'), [{ type: 'added', filmId: 'n' }]);
    expect(shown(heard)).toBe('nabc');
    for (const both of [withOutcome(heard, 1, 'done'), withList(answered, favorites('nabc'), [{ type: 'added', filmId: 'n' }])]) {
      expect([shown(both), both.edits]).toEqual(['nabc', []]);
    }
  });

  it('lets others undo what this TV did', () => {
    const added = withOutcome(edit(listed('a'), 'add', 'n'), 1, 'done');
    const changes = [
      { type: 'added', filmId: 'n' },
      { type: 'removed', filmId: 'n' },
    ] as const;
    expect(shown(withList(added, favorites('a'), changes))).toBe('a');
    // After a new reading, too.
    expect(shown(withList(added, favorites('a'), null))).toBe('a');
  });

  it('shows several moves of a film as they will be, while they are on their way', () => {
    const once = edit(listed('abcd'), 'move', 'd', { before: 'c' }, 1);
    const twice = edit(once, 'move', 'd', { before: 'b' }, 2);
    expect(shown(twice)).toBe('adbc');
    const first = withOutcome(withList(twice, favorites('abdc'), [{ type: 'moved', filmId: 'd' }]), 1, 'done');
    expect([shown(first), first.edits.length]).toEqual(['adbc', 1]);
  });

  it('marks a film as unsure only when nobody has answered, and takes it back only when it was refused', () => {
    const asked = edit(listed('a'), 'add', 'n');
    const unsure = withOutcome(asked, 1, 'unsure');
    expect([isUnsure(asked, 'n'), isUnsure(unsure, 'n'), isUnsure(withOutcome(unsure, 1, 'done'), 'n')]).toEqual([
      false,
      true,
      false,
    ]);
    expect([shown(unsure), shown(withOutcome(asked, 1, 'refused'))]).toEqual(['na', 'a']);
  });

  it('forgets edits that no event answers, because the list was as before when the stream came back', () => {
    const added = withOutcome(edit(listed('a'), 'add', 'n', 'first', 1), 1, 'done', 1_000);
    const both = withOutcome(edit(added, 'remove', 'n', 'first', 2), 2, 'done', 2_000);
    const asked = edit(both, 'add', 'm', 'first', 3);
    expect(withoutForgotten(asked, Infinity, 5_999)).toBe(asked);
    const settled = withoutForgotten(asked, Infinity, 7_000);
    expect(settled.edits.map(({ id }) => id)).toEqual([3]);
    // A phone adds the film.
    expect(shown(withList(settled, favorites('an'), [{ type: 'added', filmId: 'n' }]))).toBe('man');
  });

  it('keeps what the list does not show yet until it is certain that it never will', () => {
    const added = withOutcome(edit(listed('a'), 'add', 'n'), 1, 'done', 1_000);
    for (const [followedSinceMs, nowMs] of [
      [0, 30_999],
      [5_000, 34_999],
      [Infinity, 99_999],
    ] as const)
      expect(withoutForgotten(added, followedSinceMs, nowMs)).toBe(added);
    // A phone has removed it at once.
    expect([shown(withoutForgotten(added, 0, 31_000)), shown(withoutForgotten(added, 5_000, 35_000))]).toEqual(['a', 'a']);
  });

  it('copes with a neighbour that has left', () => {
    expect(shown(edit(listed('abc'), 'move', 'b', { before: 'x' }))).toBe('abc');
    expect(shown(edit(listed('abc'), 'move', 'b', { after: 'x' }))).toBe('abc');
  });
});
