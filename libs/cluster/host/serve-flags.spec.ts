import { describe, expect, it } from 'vitest';
import { rolesOfVariables } from './role-variables.js';
import { readServeFlags } from './serve-flags.js';

describe('the flags of serve', () => {
  it('name a directory, unless variables configure the deployment', () => {
    expect(readServeFlags(['--gateway', '/app.js'], { TRIPTYCH_DATA: '/d' })).toMatchObject({ directory: '/d', role: 'gateway' });
    expect(readServeFlags([], { TRIPTYCH_NODE_ID: 'a1' })).toMatchObject({ directory: undefined, role: undefined });
  });

  it.each([
    [[], '--data <dir> is required'],
    [['--data', ''], '--data is ""'],
    [['--data=d', '--role', 'both'], '--role is "both": expected gateway or store'],
    [['--data=d', '--role=store', '--gateway=app.js'], '--gateway runs only a gateway'],
    [['--dta', 'd'], "Unknown option '--dta': `triptych serve --help` lists the options"],
  ])('are rejected: %j', (args, message) => {
    expect(() => readServeFlags(args, {})).toThrow(message);
  });
});

it('a deployment configured by variables gives the gateway its own name, ports and directories', () => {
  const store = {
    TRIPTYCH_NODE_ID: 'a1',
    TRIPTYCH_PORT_ADMIN: '3002',
    TRIPTYCH_PORT_METRICS: '3004',
    TRIPTYCH_CLUSTER_DIR: '/cluster',
    TRIPTYCH_TLS_DIR: '/tls/store/a1',
    TRIPTYCH_ZONE: 'a',
  };
  const gateway = {
    TRIPTYCH_NODE_ID: 'gateway-a1',
    TRIPTYCH_PORT_ADMIN: '3003',
    TRIPTYCH_PORT_METRICS: '3005',
    TRIPTYCH_CLUSTER_DIR: '/cluster/gateway',
    TRIPTYCH_TLS_DIR: '/tls/gateway/gateway-a1',
    TRIPTYCH_ZONE: 'a',
  };
  expect(rolesOfVariables(store, undefined)).toEqual({ store, gateway });
  expect(rolesOfVariables(store, 'gateway')).toEqual({ gateway });
  expect(rolesOfVariables(store, 'store')).toEqual({ store });
});
