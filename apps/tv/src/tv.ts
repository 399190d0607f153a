/** Creates the device client, connects each job of the TV to it, and passes key presses to those jobs. Start reading here. */
import { type Conflict, createOfflineClient, type OfflineClient } from '@app/client/offline';
import { Catalog } from './catalog.js';
import { moved, tabbed, wentBack } from './focus.js';
import type { Press } from './keys.js';
import { Marks } from './marks.js';
import { storage } from './memory.js';
import { Messages } from './messages.js';
import { ViewerList } from './viewer-list.js';
import { Player } from './player.js';
import { Search } from './search.js';
import type { Setup } from './setup.js';
import type { Button } from './tv-model.js';
import type { TvState } from './tv-state.js';
import { userToken } from './user-token.js';
import { urlsByRegion } from './zone-lights.js';
import { Zones } from './zones.js';

export class Tv {
  readonly search: Search;
  readonly zones: Zones;
  private readonly client: OfflineClient;
  private readonly messages: Messages;
  private readonly viewerList: ViewerList;
  private readonly marks: Marks;
  private readonly player: Player;

  /** @throws ClientError if the user id is invalid */
  constructor(
    setup: Setup,
    private readonly state: TvState,
  ) {
    const { user, device, region, hasAuth } = setup;
    const messages = (this.messages = new Messages(state));
    const client = (this.client = createOfflineClient({
      ...{ gateways: urlsByRegion(setup.gateways), region, user, device, storage },
      ...(hasAuth && { token: () => userToken(setup.token, user) }),
      onConflict: (conflict) => this.resolve(conflict),
      onSent: (change) => messages.sent(change),
      onError: messages.failed,
    }));
    client.queue.onStatus((status) => messages.queued(status));
    const catalog = new Catalog(client, state, user, () => this.search.refresh());
    this.search = new Search(client, state, catalog);
    this.viewerList = new ViewerList(client, state, messages);
    this.marks = new Marks(client, state, messages);
    this.player = new Player(client, state, messages);
    this.zones = new Zones(client, state, messages, setup);
  }

  press(press: Press): void {
    const { model } = this.state;
    if (press.type === 'tab') this.state.update(tabbed(model, press.step));
    else if (model.playing !== null) this.player.press(press);
    else if (press.type === 'back') this.state.update(wentBack(model));
    else if (press.type === 'play') this.push('play');
    else if (model.area === 'search' && press.type === 'enter') this.search.submit();
    else if (press.type === 'go') this.state.update(moved(model, press.to));
    else if (model.area === 'zones') this.zones.toggle(model.zone);
    else if (model.area === 'buttons') this.push(model.button);
    else if (model.film !== null) this.state.update({ area: 'buttons', button: 'list', isByHand: true });
  }

  push(button: Button): void {
    const { film, playing } = this.state.model;
    if (playing !== null) return this.player.push(button);
    if (film === null) return;
    this.state.update({ area: 'buttons', button, isByHand: true });
    if (button === 'play') void this.player.play(film);
    else if (button === 'list') this.viewerList.toggle(film);
    else if (button === 'earlier' || button === 'later') this.viewerList.move(film, button);
    else this.marks.rate(film, Number(button.slice('star'.length)));
  }

  /** Keeps the other device's change, unless the viewer has since watched past a position that this TV could not read. */
  private resolve(conflict: Conflict): void {
    const { change, theirs, reason, isApplied } = conflict;
    const isFurther = reason === 'unknown' && !!theirs && 'secondsWatched' in theirs && change.value! > theirs.secondsWatched;
    if (!isFurther) this.messages.conflicted(conflict);
    if (!isApplied) this.client.queue.resolve(conflict, isFurther ? 'mine' : 'theirs').catch(this.messages.failed);
    this.marks.refresh();
  }
}
