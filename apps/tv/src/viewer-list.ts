/** Follows and changes the user's list. The client shows a change in the followed list at once, and sends it when it can. */
import type { Client } from '@app/client';
import type { Messages } from './messages.js';
import { filmOf, isInList, neighbourOf } from './tv-model.js';
import type { TvState } from './tv-state.js';

export class ViewerList {
  constructor(
    private readonly client: Client,
    private readonly state: TvState,
    private readonly messages: Messages,
  ) {
    client.favorites.follow(({ items }) => state.update({ list: items.map(({ filmId }) => filmId) }), {
      onError: messages.failed,
    });
    client.onStatus(({ following }) => state.update({ isListLive: following === 'live' }));
  }

  toggle(film: string): void {
    const { favorites } = this.client;
    const { title } = filmOf(this.state.model, film);
    const isIn = isInList(this.state.model, film);
    this.messages.note(isIn ? `Removing ${title} from my list …` : `Adding ${title} to my list …`);
    (isIn ? favorites.remove(film) : favorites.add(film, { position: 'first' })).catch(this.messages.failed);
  }

  move(film: string, to: 'earlier' | 'later'): void {
    const neighbour = neighbourOf(this.state.model, to);
    if (neighbour === undefined) return;
    this.client.favorites.move(film, to === 'earlier' ? { before: neighbour } : { after: neighbour }).catch(this.messages.failed);
  }
}
