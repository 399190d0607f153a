/**
 * A minimal process for the supervisor: it listens, reports that, exits on SIGTERM, and exits with its supervisor. It replaces
 * gateways and store nodes in tests. These variables make it misbehave:
 *
 * STUB_EVENTS       a file to which it appends `name started` and `name stopped`
 * STUB_FAILS        names that exit with code 3 instead of listening
 * STUB_SILENT       names that never report that they listen
 * STUB_STUBBORN     names that ignore SIGTERM and the end of their supervisor
 * STUB_BEHIND       store nodes that never finish fetching their rows
 * STUB_MEMBERSHIP   additional fields of `membership` in the admin state of store nodes, as JSON
 * STUB_TROUBLED     store nodes that are not ready, because of a wrong certificate
 */
// Importing node:http would load all of undici, which doubles the start-up time.
const { appendFileSync } = process.getBuiltinModule('node:fs');
const { createServer } = process.getBuiltinModule('node:http');

const { TRIPTYCH_NODE_ID: name, TRIPTYCH_HOST: host, STUB_EVENTS: events } = process.env;
const isListedIn = (what) => (process.env[`STUB_${what}`] ?? '').split(',').includes(name);
const note = (what) => events && appendFileSync(events, `${name} ${what}\n`);

if (isListedIn('FAILS')) {
  console.log('asked to fail');
  process.exit(3);
}

const server = createServer((_, response) => {
  response.setHeader('Served-By', name);
  response.end(JSON.stringify(process.env));
});

/** Returns the parts of a store node's admin state that commands and the console read. All peers are up. */
function storeState() {
  const members = JSON.parse(process.env.TRIPTYCH_MEMBERS);
  const membership = { epoch: 1, phase: 'stable', survive: process.env.TRIPTYCH_SURVIVE, members, next: null };
  const peers = members.map(({ node }) => [node, { state: 'up' }]);
  const store = {
    damagedRows: 0,
    slotSync: { waitingSlots: isListedIn('BEHIND') ? 3 : 0, syncedSlots: 0, rowsCompared: 0, rowsPulled: 0 },
    hints: { waitingCount: 0, replayed: 0, targets: {} },
    antiEntropy: { rowsRepaired: 0, agreedAgoMs: {} },
    membership: { ...membership, ...JSON.parse(process.env.STUB_MEMBERSHIP ?? '{}') },
  };
  const trouble = isListedIn('TROUBLED') && {
    notReadyReason: 'it is cut off',
    problems: [{ kind: 'certificate', detail: 'it has expired' }],
  };
  const replicationFactor = Number(process.env.TRIPTYCH_REPLICATION_FACTOR);
  return { replicationFactor, storage: { state: 'open' }, store, peers: Object.fromEntries(peers), ...trouble };
}
const admin = createServer((request, response) => {
  const isKnown = request.url === '/admin/state';
  response.statusCode = isKnown ? 200 : 404;
  response.end(JSON.stringify(isKnown && process.env.TRIPTYCH_DATA_DIR !== undefined ? storeState() : {}));
});

process.on('SIGTERM', () => {
  if (isListedIn('STUBBORN')) return;
  note('stopped');
  process.exit(0);
});
process.on('disconnect', () => {
  if (!isListedIn('STUBBORN')) process.exit(1);
});
server.listen(Number(process.env.TRIPTYCH_PORT_HTTP ?? process.env.TRIPTYCH_PORT_WIRE), host, () => {
  note('started');
  const report = () => isListedIn('SILENT') || process.send?.({ type: 'listening', ports: {} });
  if (process.env.TRIPTYCH_PORT_ADMIN === undefined) report();
  else admin.listen(Number(process.env.TRIPTYCH_PORT_ADMIN), host, report);
});
