import { expect, it } from 'vitest';
import { defineList } from '../lists/list-declaration.js';
import { checkHostedRights } from './hosted-rights.js';

it("a hosted service serves lists only within an application's rights", () => {
  const rights = { read: ['ratings'], write: ['bookmarks'] };
  for (const pattern of ['ratings.page', 'bookmarks.set', 'films.lookup', 'own.anything']) checkHostedRights(rights, pattern);
  for (const pattern of ['ratings.set', 'ratings.later', 'favorites.page', 'rows.films'])
    expect(() => checkHostedRights(rights, pattern)).toThrow('does not allow');
  expect(() => checkHostedRights(rights, 'notes.page', defineList('notes', { kind: 'set' }))).toThrow('the list notes');
});
