import { expect, it } from 'vitest';
import { endOf, positionAhead, resumeAt } from './playback.js';
import { filmFromId } from './tv-film.js';

const UNKNOWN = filmFromId('a');
const FILM = { ...UNKNOWN, runtimeMinutes: 100 };

it('starts a finished film from the beginning, and resumes one of unknown length wherever it is', () => {
  expect([undefined, 5_699, 5_700].map((stored) => resumeAt(FILM, stored))).toEqual([0, 5_699, 0]);
  expect([resumeAt(UNKNOWN, 9_000), endOf(UNKNOWN, 9_000) > 9_000]).toEqual([9_000, true]);
});

it.each<[string, number | undefined, number | null]>([
  ['nothing', undefined, null],
  ['its own position, from before a rewind', 1_200, null],
  ['an earlier position of another device', 300, null],
  ['a later position of another device', 3_000, 3_000],
  ['the end of the film', 6_000, null],
])('a playback that finds %s stored', (_, stored, ahead) => {
  expect(positionAhead({ film: 'a', seconds: 600, saved: 1_200, isPaused: false }, FILM, stored)).toBe(ahead);
});
