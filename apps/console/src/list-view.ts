/** One user's list: forms to choose and change it, and a table with a column for each replica. */
import { h, type JSX } from './preact.js';
import type { ConsoleList, ConsoleNode } from '@app/contracts';
import { FormData, type Submission } from './browser.js';
import type { ConsoleActions } from './console-actions.js';
import { shortDot, timeOfDay } from './quantities.js';
import { replicaTable, summarize, type FilmCell, type ReplicaColumn } from './replica-table.js';

const ID_FIELD = { autocomplete: 'off', autocapitalize: 'none', spellcheck: false };
/** Suggestions; any other film id can be typed. */
const FILMS = [
  'inception-2010',
  'pulp-fiction-1994',
  'the-matrix-1999',
  'spirited-away-2002',
  'fargo-1996',
  'amadeus-1984',
  'brazil-1985',
  'the-dark-knight-2008',
];

export interface ListPanel {
  readonly nodes: readonly ConsoleNode[];
  /** Null if the credential may not read lists. */
  readonly list: ConsoleList | null;
  /** The zones through which the list can be changed. Empty if the console is read-only. */
  readonly zones: readonly string[];
}

export function listView({ list, nodes, zones }: ListPanel, actions: ConsoleActions): JSX.Element {
  return h('section', { class: 'panel list', 'aria-labelledby': 'list-title' }, [
    h('h2', { id: 'list-title' }, 'Replicas of a list'),
    list === null
      ? h('p', { class: 'quiet' }, 'A read-only credential cannot read the lists of users.')
      : [
          h('div', { key: 'forms', class: 'forms' }, [
            watchForm(list.user, actions),
            zones.length === 0 ? null : writeForm(list.user, zones, actions),
          ]),
          replicas(list, nodes),
        ],
  ]);
}

function watchForm(user: string, actions: ConsoleActions): JSX.Element {
  const onSubmit = (event: Submission): void => {
    event.preventDefault();
    actions.watch(field(event, 'user'));
  };
  const onInput = (event: Pick<Submission, 'currentTarget'>): void => actions.type(field(event, 'user'));
  return h('form', { onSubmit, onInput, 'aria-label': 'Select a user' }, [
    h('label', {}, ['User', h('input', { name: 'user', defaultValue: user, ...ID_FIELD })]),
    h('button', { type: 'submit' }, 'Watch'),
  ]);
}

function writeForm(user: string, zones: readonly string[], actions: ConsoleActions): JSX.Element {
  const onSubmit = (event: Submission): void => {
    event.preventDefault();
    const isRemoval = event.submitter?.value === 'remove';
    actions.write(isRemoval ? 'DELETE' : 'PUT', field(event, 'zone'), user, field(event, 'film'));
  };
  return h('form', { onSubmit, 'aria-label': `Change the list of ${user}` }, [
    h('label', { class: 'film' }, [
      h('span', {}, `Film for ${user}`),
      h('input', { name: 'film', list: 'films', defaultValue: FILMS[0], ...ID_FIELD }),
    ]),
    h(
      'datalist',
      { id: 'films' },
      FILMS.map((film) => h('option', { key: film, value: film })),
    ),
    h('label', {}, [
      'Through',
      h(
        'select',
        { name: 'zone' },
        zones.map((zone) => h('option', { key: zone, value: zone }, zone)),
      ),
    ]),
    h('button', { type: 'submit', value: 'add', class: 'primary', 'aria-label': `Add for ${user}` }, 'Add'),
    h('button', { type: 'submit', value: 'remove', 'aria-label': `Remove for ${user}` }, 'Remove'),
  ]);
}

const field = (event: Pick<Submission, 'currentTarget'>, name: string): string =>
  (new FormData(event.currentTarget).get(name) ?? '').trim();

function replicas(list: ConsoleList, nodes: readonly ConsoleNode[]): JSX.Element {
  const table = replicaTable(list);
  const { replicas: columns, films } = table;
  const { text, tone } = summarize(table, nodes);
  return h('div', {}, [
    h('p', { class: 'verdict', id: 'verdict' }, [`Favorites of ${list.user}. `, h('strong', { class: tone }, text)]),
    h(
      'div',
      { class: 'scroll', role: 'region', 'aria-label': 'Replicas side by side', tabIndex: 0 },
      h('table', { class: 'replicas', 'aria-labelledby': 'verdict' }, [
        h('thead', {}, h('tr', {}, [h('th', { scope: 'col' }, 'Film'), ...columns.map(heading)])),
        h('tbody', {}, [
          table.differsInRest
            ? h('tr', { key: 'the rest', class: 'different' }, [
                h('th', { scope: 'row' }, 'films that are not shown'),
                ...columns.map(({ node, films: count, status }) =>
                  h(
                    'td',
                    { key: node, class: status === 'different' ? 'bad' : '' },
                    count === null ? '–' : `${count.held - count.told} more`,
                  ),
                ),
              ])
            : null,
          ...films.map(({ film, cells, isEqual: isAlike }) =>
            h('tr', { key: film, class: isAlike ? '' : 'different' }, [
              h('th', { scope: 'row' }, film),
              ...cells.map((versions, i) =>
                h(
                  'td',
                  { key: columns[i]!.node },
                  columns[i]!.status === 'silent' ? h('span', { class: 'quiet' }, 'no response') : cell(versions),
                ),
              ),
            ]),
          ),
          films.length === 0
            ? h('tr', { key: 'empty' }, [
                h('th', { scope: 'row', class: 'quiet' }, columns.some(({ vote }) => vote) ? 'no films' : 'unknown'),
                ...columns.map(({ node }) => h('td', { key: node }, '–')),
              ])
            : null,
        ]),
        h('tfoot', {}, [
          footing('films', columns, ({ films: count }) =>
            count === null ? '–' : count.told < count.held ? `first ${count.told} of ${count.held}` : String(count.held),
          ),
          footing('digest', columns, ({ digest }) => (digest === null ? '–' : h('code', {}, digest.slice(0, 8))), !table.isEqual),
          footing('operations applied', columns, ({ applied }) => (applied === null ? '–' : String(applied))),
          footing('counts towards a quorum', columns, ({ vote, status }) => (status === 'silent' ? '–' : vote ? 'yes' : 'no')),
        ]),
      ]),
    ),
  ]);
}

const heading = ({ node, zone, status }: ReplicaColumn): JSX.Element =>
  h('th', { key: node, scope: 'col', class: status }, [node, ' ', h('span', { class: 'quiet' }, zone)]);

const footing = (
  name: string,
  columns: readonly ReplicaColumn[],
  shown: (column: ReplicaColumn) => JSX.Element | string,
  isDifferent = false,
): JSX.Element =>
  h('tr', { class: isDifferent ? 'different' : '' }, [
    h('th', { scope: 'row' }, name),
    ...columns.map((column) => h('td', { key: column.node }, shown(column))),
  ]);

/** Shows each version as its dot, with the details in a tooltip that screen readers can also read. */
function cell(versions: FilmCell): JSX.Element {
  if (versions === 'absent') return h('span', { class: 'missing' }, 'missing');
  if (versions === 'elsewhere') return h('span', { class: 'missing' }, 'missing or moved');
  if (versions === 'unknown') return h('span', { class: 'quiet' }, 'unknown');
  return h(
    'span',
    { class: 'versions' },
    versions.map(({ dot, facet, atMs, superseded, value }) => {
      const story = [
        `${facet} ${dot}`,
        timeOfDay(atMs),
        value?.replace(/^[^{]*/, ''),
        superseded.length > 0 ? `supersedes ${superseded.join(', ')}` : '',
      ];
      return h('span', { key: dot, class: `version ${facet}`, title: story.filter(Boolean).join('\n') }, [
        h('code', {}, shortDot(dot)),
        ' ',
        h('time', {}, timeOfDay(atMs)),
        superseded.length > 0 ? h('span', { class: 'quiet' }, ` −${superseded.length}`) : null,
      ]);
    }),
  );
}
