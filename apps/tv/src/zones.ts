/** Shows which zones serve this TV, and switches them off and on. This is for the demo: an application needs none of it. */
import type { Activity, Client } from '@app/client';
import type { Messages } from './messages.js';
import type { Setup } from './setup.js';
import { filmOf } from './tv-model.js';
import type { TvState } from './tv-state.js';
import { answerOf, isRunning, type LastAnswer, lightsOf, stateOf, type ZoneLight } from './zone-lights.js';
import { switchZone, watchZones, type ZoneStates } from './zone-switches.js';

export interface ZonesStatus extends Pick<ZoneStates, 'canSwitch' | 'links'> {
  readonly lights: readonly ZoneLight[];
  readonly lastAnswer: LastAnswer | null;
  /** The zone that is streaming the list, or null if there is no stream. */
  readonly listFrom: string | null;
  readonly isOffline: boolean;
}

export class Zones {
  private readonly lights: ReturnType<typeof lightsOf>;
  private readonly lastAttempts: Record<string, Activity> = {};
  private lastAnswer: LastAnswer | null = null;
  /** The gateway that is streaming the list. */
  private source: Activity | null = null;
  private states: ZoneStates = { canSwitch: false, of: {}, links: [] };

  constructor(
    private readonly client: Client,
    private readonly state: TvState,
    private readonly messages: Messages,
    private readonly setup: Setup,
  ) {
    this.lights = lightsOf(setup);
    client.onStatus((_, activity) => activity && this.observe(activity));
    if (setup.token === null) return;
    watchZones(setup.token, (states) => {
      this.states = states;
      state.update({ zoneCount: states.canSwitch ? this.lights.length : 0 });
    });
  }

  status(): ZonesStatus {
    const { status } = this.client;
    const { of, canSwitch, links } = this.states;
    const isOffline = status.state === 'offline' && status.following !== 'live';
    const source = status.following === 'live' ? this.source : null;
    const lights = this.lights.map((light) => {
      const isSource = source !== null && light.urls.indexOf(source.gateway) >= 0;
      const own = stateOf(light.urls, status, this.lastAttempts);
      const observed = isOffline && own !== 'failing' ? 'silent' : own === 'unknown' && isSource ? 'well' : own;
      return { ...light, state: of[light.zone] || observed };
    });
    return { lights, lastAnswer: this.lastAnswer, listFrom: source && source.zone, isOffline, canSwitch, links };
  }

  toggle(index: number): void {
    const { zone } = this.lights[index]!;
    const isOn = isRunning(this.states.of[zone]);
    this.messages.note(isOn ? `Taking ${zone} down …` : `Bringing ${zone} back …`);
    switchZone(this.setup.token!, zone, isOn).then(
      (outcome) => this.messages.note(outcome),
      () => this.messages.alert(`Could not switch ${zone}, because the console did not respond.`),
    );
  }

  private observe(reported: Activity): void {
    // A gateway of another region is named by its region, because every region has the same zone names.
    const light = this.lights.find(({ urls }) => urls.indexOf(reported.gateway) >= 0);
    const activity = light && light.isRegion ? { ...reported, zone: light.zone } : reported;
    this.lastAttempts[activity.gateway] = activity;
    this.lastAnswer = answerOf(activity, (film) => filmOf(this.state.model, film).title) || this.lastAnswer;
    if (activity.type === 'following') this.source = activity;
    this.state.update();
  }
}
