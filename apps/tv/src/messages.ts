/** Tells the viewer, in plain words, what has been saved, what is still waiting, and what went wrong. */
import type { ClientError } from '@app/client';
import type { Conflict, QueuedChange, QueueStatus } from '@app/client/offline';
import { page } from './browser.js';
import { filmOf } from './tv-model.js';
import type { TvState } from './tv-state.js';

const NOTE_MS = 4_000;
const ALERT_MS = 8_000;
/** Further alerts wait in a queue. */
const ALERTS_MAX = 3;
/** A change is shown as unsaved once an attempt has failed, or after this time. */
const UNSAVED_MS = 1_000;

const CAUSES: Partial<Record<ClientError['code'], string>> = {
  LIST_FULL: 'the list is full',
  ITEM_NOT_FOUND: 'the list was changed on another device',
  NEIGHBOUR_NOT_FOUND: 'the list was changed on another device',
  QUEUE_FULL: 'too many changes are waiting to be saved',
  STORAGE_FAILED: 'the storage of this device is full or damaged',
  ACCESS_DENIED: 'you do not have access',
  NOT_A_GATEWAY: 'the network blocks the service',
};
const causeOf = (code: ClientError['code']): string => CAUSES[code] || 'the service did not accept the request';

/** Returns, for example, `the removal of Heat`. */
export function nameOf({ list, type }: QueuedChange, title: string): string {
  if (list !== 'favorites') return list === 'bookmarks' ? `your position in ${title}` : `your rating of ${title}`;
  return `the ${type === 'add' ? 'addition' : type === 'move' ? 'move' : 'removal'} of ${title}`;
}

export class Messages {
  private readonly waiting = new Set<string>();
  private noteEnds: ReturnType<typeof setTimeout> | undefined;
  private unsavedShows: ReturnType<typeof setTimeout> | undefined;

  constructor(private readonly state: TvState) {
    page.document.addEventListener('visibilitychange', () => this.showAlerts());
  }

  /** Confirms the viewer's last action, and replaces the previous note. */
  note(note: string): void {
    clearTimeout(this.noteEnds);
    this.state.update({ note });
    this.noteEnds = setTimeout(() => this.state.update({ note: '' }), NOTE_MS);
  }

  /** Reports a problem. Nothing replaces an alert before its time is up. */
  alert(text: string): void {
    if (this.state.model.alerts.indexOf(text) < 0) this.waiting.add(text);
    this.showAlerts();
  }

  readonly failed = ({ advice, code }: ClientError): void =>
    this.alert(
      advice === 'sign-in'
        ? 'Open this page with the URL that the cluster printed at startup.'
        : `Something could not be loaded or saved, because ${causeOf(code)}.`,
    );

  queued({ changes, isDelayed }: QueueStatus): void {
    const show = (): void => this.state.update({ unsaved: changes });
    clearTimeout(this.unsavedShows);
    if (isDelayed || changes.length === 0 || this.state.model.unsaved.length > 0) show();
    else this.unsavedShows = setTimeout(show, UNSAVED_MS);
  }

  sent({ list, type, filmId }: QueuedChange): void {
    const { title } = filmOf(this.state.model, filmId);
    if (list === 'ratings') this.note(`Your rating of ${title} is ${type === 'remove' ? 'removed' : 'saved'}.`);
    else if (list === 'favorites' && type !== 'move') this.note(`${title} is ${type === 'add' ? '' : 'no longer '}in my list.`);
  }

  conflicted({ change, reason, isApplied, isErased, code }: Conflict): void {
    const { title } = filmOf(this.state.model, change.filmId);
    if (isApplied) return reason === 'changed' ? this.alert(`${title} was also changed on another device.`) : undefined;
    const other = `it ${reason === 'changed' ? 'was' : 'may have been'} changed on another device`;
    const cause = isErased ? 'your data was erased' : reason === 'rejected' ? causeOf(code!) : other;
    this.note('');
    this.alert(`Could not save ${nameOf(change, title)}, because ${cause}.`);
  }

  private showAlerts(): void {
    for (const text of Array.from(this.waiting)) {
      const { alerts } = this.state.model;
      if (alerts.length === ALERTS_MAX || page.document.hidden) return;
      this.waiting.delete(text);
      this.state.update({ alerts: [...alerts, text] });
      setTimeout(() => {
        this.state.update({ alerts: this.state.model.alerts.filter((other) => other !== text) });
        this.showAlerts();
      }, ALERT_MS);
    }
  }
}
