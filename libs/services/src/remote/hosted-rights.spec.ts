import { expect, it } from 'vitest';
import { defineService } from '../declaration/service-declaration.js';
import { defineList } from '../lists/list-declaration.js';
import { checkHostedRights } from './hosted-rights.js';

it("a hosted service serves lists only within an application's rights", () => {
  const rights = { read: ['ratings'], write: ['bookmarks'] };
  for (const pattern of ['ratings.page', 'bookmarks.set', 'films.lookup']) checkHostedRights(rights, pattern);
  for (const pattern of ['ratings.set', 'ratings.later', 'favorites.page', 'rows.films', 'notes.page'])
    expect(() => checkHostedRights(rights, pattern)).toThrow('does not allow');
  expect(() => checkHostedRights(rights, 'notes.page', defineList('notes', { kind: 'set' }))).toThrow('the list notes');
});

it('a declaration gives the stored name of a list, or shows that the service is not a list', () => {
  const renamed = defineList('wishes', { kind: 'set', storedAs: 'notes' });
  checkHostedRights({ read: ['notes'], write: [] }, 'wishes.page', renamed);
  expect(() => checkHostedRights({ read: ['wishes'], write: [] }, 'wishes.page', renamed)).toThrow('the list notes');
  checkHostedRights({ read: [], write: [] }, 'own.anything', defineService<unknown>('own', {}));
});

it("a team's service that is named like a built-in one is treated like any other", () => {
  const none = { read: [], write: [] };
  checkHostedRights(none, 'rows.ofSeats', defineService<unknown>('rows', {}));
  checkHostedRights({ read: [], write: ['rows'] }, 'rows.ofSeats');
  expect(() => checkHostedRights(none, 'films.develop')).toThrow('the list films');
});
