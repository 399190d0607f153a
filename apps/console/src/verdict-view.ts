/** The page's headline: the verdict of `triptych status`, with its findings. Only a current verdict without any is green. */
import { h, type JSX } from './preact.js';
import type { ConsoleModel } from './console-model.js';
import { describeZones } from './zone-status.js';

const MARKS = { healthy: '●', qualified: '◐', negative: '✕', unknown: '?' } as const;
const SCOPE = 'From what the processes of this region report. Load balancers and the networks of devices are not checked.';

export function verdictView({ connection, cause, state }: ConsoleModel): JSX.Element | null {
  if (connection === 'connecting') return null;
  const isLive = connection === 'live';
  const verdict = isLive ? state?.verdict : null;
  const level = verdict?.level ?? 'unknown';
  const unknown = connection === 'refused' ? 'access denied' : isLive ? 'checking …' : 'unknown, because the connection is lost';
  const details = (verdict?.details ?? []).map(({ detail, remedy }) =>
    h('li', {}, [detail, remedy === null ? null : h('span', { class: 'quiet' }, `: ${remedy}`)]),
  );
  // Above fault buttons, the panel has a fixed height, so that a new finding does not move them.
  const classes = `headline ${level}${state === null || state.cluster.readOnly ? '' : ' fixed'}`;
  return h('section', { class: classes, 'aria-label': 'Verdict', tabIndex: 0 }, [
    h('p', { class: 'summary', role: 'status' }, [
      h('span', { 'aria-hidden': 'true' }, `${MARKS[level]} `),
      verdict?.summary ?? unknown,
    ]),
    h(
      'p',
      { role: 'status' },
      isLive ? describeZones(state!) : `${cause}${state === null ? '' : ' Showing the last known state.'}`,
    ),
    details.length > 0 ? h('ul', {}, details) : verdict ? h('p', { class: 'quiet' }, SCOPE) : null,
  ]);
}
