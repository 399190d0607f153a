import { describe, expect, it } from 'vitest';
import { STORED_TABLES } from '@app/contracts';
import { decodeMembership, encodeMembership } from '../../core/membership/membership-record.js';
import type { RegionRequest } from '../../ports/region-transport.js';
import { favorites } from '../../testing/operations.js';
import { testCluster, type TestCluster } from '../../testing/test-cluster.js';
import { testRegions } from '../../testing/test-regions.js';
import { errorWith } from '../../../../contracts/src/testing/error-with.js';
import type { LinkedRegion } from './linked-region.js';

const REGIONS = ['us', 'eu'];
const linkAt = (cluster: TestCluster, node = 'a1'): LinkedRegion => cluster.node(node).regions.links.all[0]!;
const ask = (cluster: TestCluster, from: string, request: RegionRequest): unknown =>
  cluster.run(cluster.node('a1').region(from, request, cluster.context()));

describe('links between regions', () => {
  it('a single cluster never activates the feature, even when a client activates a table', () => {
    const cluster = testCluster();
    cluster.node('a1').members.demandFeatures();
    cluster.advance(5_000);
    expect(cluster.membership.features).toEqual(['table user-maps', 'table user-sets']);
    expect(encodeMembership(cluster.membership)[0]).toBe(2);
    expect(cluster.node('a1').stats().membership.features.waiting).toEqual([]);
  });

  it('a link is stored in format 3, and the ring is learnt again after a restart', () => {
    const world = testRegions({ regions: REGIONS, cluster: (name) => ({ nodesPerZone: name === 'eu' ? 2 : 1 }) });
    const [us, eu] = [world.region('us'), world.region('eu')];
    const bytes = encodeMembership(us.membership);
    expect(bytes[0]).toBe(3);
    expect(decodeMembership(bytes)).toMatchObject({ features: ['regions'], regions: { links: [{ name: 'eu' }] } });
    us.restart('a1');
    expect(linkAt(us).replicasOf(favorites('ann'))).toEqual([]);
    world.advance(1_000);
    expect(linkAt(us).replicasOf(favorites('ann'))).toEqual(eu.replicasOf('ann'));
  });

  it('the first link needs every node, and an unlink needs only a local majority', () => {
    const world = testRegions({ regions: REGIONS, linked: false });
    const us = world.region('us');
    us.crash('c1');
    expect(() => world.link('us', 'eu')).toThrow(errorWith('MEMBERSHIP_REFUSED', 'feature-unavailable', 'waiting for c1'));
    expect(us.membership.features).toBeUndefined();
    us.start('c1');
    world.link('us', 'eu');
    world.destroy('eu');
    us.crash('c1');
    world.unlink('us', 'eu');
    us.start('c1');
    world.advance(3_000);
    expect(us.nodes.map((node) => us.node(node).regions.links.isLinked)).toEqual([false, false, false]);
  });

  it('a change that is already in effect creates no epoch', () => {
    const world = testRegions({ regions: REGIONS });
    const { epoch } = world.status('us');
    world.link('us', 'eu');
    world.serve('us');
    world.unlink('us', 'asia');
    expect(world.status('us').epoch).toBe(epoch);
  });

  it('concurrent links to two regions both take effect', () => {
    const world = testRegions({ regions: ['us', 'eu', 'asia'], linked: false });
    const us = world.region('us');
    us.node('a1').regions.changes.change({ kind: 'link', link: world.status('eu') }, 'test', 10_000, () => {});
    us.node('b1').regions.changes.change({ kind: 'link', link: world.status('asia') }, 'test', 10_000, () => {});
    world.advance(5_000);
    expect(world.status('us').links.map(({ name }) => name)).toEqual(['asia', 'eu']);
  });

  it.each([
    [{ storeId: 'other' }, 'store-id', 'has the store id other, but this region has us'],
    [{ clusterId: 'us' }, 'cluster-id-conflict', 'both regions have the cluster id us'],
    [{ name: 'us' }, 'name-taken', 'both regions are named us'],
    [{ clusterId: 'eu-again' }, 'name-taken', 'the name eu belongs to the linked cluster eu'],
    [{ name: 'e u' }, 'invalid-link', 'malformed name "e u"'],
    [{ contacts: [] }, 'invalid-link', 'no contact addresses'],
  ] as const)('rejects a link with %j', (mistake, reasonCode, mentions) => {
    const world = testRegions({ regions: REGIONS });
    expect(() => world.change('us', { kind: 'link', link: { ...world.status('eu'), ...mistake } })).toThrow(
      errorWith('MEMBERSHIP_REFUSED', reasonCode, mentions),
    );
  });

  it('rejects the requests of a cluster that is not linked', () => {
    const world = testRegions({ regions: REGIONS });
    const us = world.region('us');
    expect(ask(us, 'eu', { kind: 'ping' })).toMatchObject({ kind: 'pong' });
    expect(() => ask(us, 'asia', { kind: 'ring' })).toThrow(errorWith('ACCESS_DENIED', 'not-linked', 'cluster asia'));
    world.unlink('us', 'eu');
    world.advance(5_000);
    expect(world.status('eu').links).toMatchObject([{ reachable: false, problem: 'region us is not linked to cluster eu' }]);
  });

  it('a region is down after a cut, but not while one of its nodes is silent', () => {
    const world = testRegions({ regions: REGIONS });
    const link = linkAt(world.region('us'));
    world.region('eu').stop('b1');
    expect(world.clock.runUntil(() => link.isDown, 20_000)).toBe(false);
    world.cut('us', 'eu');
    expect(world.clock.runUntil(() => link.isDown, 3_500)).toBe(true);
    world.advance(10_000);
    world.heal();
    expect(world.clock.runUntil(() => !link.isDown, 1_000)).toBe(true);
  });

  it('follows a membership change of the other region, and rejects requests for its old epoch', () => {
    const world = testRegions({ regions: REGIONS });
    const [us, eu] = [world.region('us'), world.region('eu')];
    const { epoch } = eu.membership;
    eu.replaceNode('c1');
    world.advance(3_000);
    expect(linkAt(us).replicasOf(favorites('ann'))).toEqual(eu.replicasOf('ann'));
    expect(() => ask(eu, 'us', { kind: 'ping', epoch })).toThrow(`not ${epoch}`);
  });

  it('finds the other region after a restart, even if that region has replaced all its nodes', () => {
    const world = testRegions({ regions: REGIONS });
    const [us, eu] = [world.region('us'), world.region('eu')];
    for (const node of eu.nodes) {
      eu.replaceNode(node);
      world.advance(12_000);
    }
    us.restart('a1');
    world.advance(2_000);
    expect(linkAt(us).replicasOf(favorites('ann'))).toEqual(eu.replicasOf('ann'));
  });

  it("keeps an operator's new contacts, although the ring that it knows has the old ones", () => {
    const world = testRegions({ regions: REGIONS });
    const us = world.region('us');
    world.wan.hold = ({ kind }) => kind === 'ring';
    const contacts = world.status('eu').contacts.map((contact) => ({ ...contact, host: 'new.example' }));
    world.change('us', { kind: 'link', link: { ...world.status('eu'), contacts } });
    for (let second = 0; second < 12; second++) {
      us.add('ann', 'x');
      world.advance(1_000);
    }
    expect(us.membership.regions!.links[0]!.contacts).toEqual(contacts);
  });

  it('[G9] two new regions cannot start serving by copying each other', () => {
    const world = testRegions({ regions: ['us', 'eu', 'asia'], linked: false });
    world.link('eu', 'asia');
    expect(world.clock.runUntil(() => world.status('eu').links[0]!.watermarkMs !== null, 20_000)).toBe(true);
    expect(() => world.serve('eu')).toThrow(errorWith('MEMBERSHIP_REFUSED', 'all-regions-joining'));
  });

  it('reaches all nodes of the other region again after the link has recorded outdated addresses', () => {
    const world = testRegions({ regions: REGIONS });
    const link = linkAt(world.region('us'));
    const { contacts } = world.status('eu');
    world.advance(12_000);
    link.update({ name: 'eu', clusterId: link.clusterId, contacts: contacts.slice(0, 1) });
    world.advance(12_000);
    expect(contacts.filter(({ node }) => link.isNodeDown(node))).toEqual([]);
  });

  it('[G9] a joining region can read the catalog, write its own settings, and not be backed up', () => {
    const eu = testRegions({ regions: REGIONS, linked: false }).region('eu');
    const node = eu.node('a1');
    const remove = (row: string) =>
      eu.run(node.prepare({ table: 'catalog', row, item: 'x', operation: { kind: 'remove' } }, eu.context()));
    expect(eu.run(node.list({ table: 'catalog', row: 'films', limit: 1 }, eu.context())).items).toEqual([]);
    expect(remove('settings').delta).toBeNull();
    expect(() => remove('films')).toThrow(errorWith('STORE_NOT_SYNCED', 'region-joining', 'region eu'));
    expect(node.backupRejection()).toEqual(errorWith('STORE_NOT_SYNCED', 'region-joining', 'region eu'));
  });

  it('a table crosses only if both regions use it', () => {
    const older = STORED_TABLES.filter(({ name }) => !name.startsWith('user-'));
    let isUpgraded = false;
    const tablesOf = (region: string) => (node: string) => (region === 'eu' && node === 'c1' && !isUpgraded ? older : undefined);
    const world = testRegions({ regions: REGIONS, cluster: (region) => ({ tablesOf: tablesOf(region) }) });
    const [us, eu] = [world.region('us'), world.region('eu')];
    const key = { table: 'user-sets', row: 'ann' };
    us.node('a1').members.demandFeatures();
    world.advance(5_000);
    expect([linkAt(us).crosses('favorites'), linkAt(us).crosses(key.table)]).toEqual([true, false]);
    expect(eu.node('a1').regions.answers.rowRejection(key)?.code).toBe('STORE_TABLE_UNKNOWN');
    isUpgraded = true;
    eu.restart('c1');
    world.advance(8_000);
    expect(linkAt(us).crosses(key.table)).toBe(true);
    expect(eu.node('a1').regions.answers.rowRejection(key)).toBeNull();
  });

  it('[G9] a new region rejects clients until it has copied every linked region', () => {
    const world = testRegions({ regions: REGIONS, linked: false });
    const eu = world.region('eu');
    expect(() => eu.remove('ann', 'film')).toThrow(errorWith('STORE_NOT_SYNCED', 'region-joining', 'region eu'));
    expect(() => world.serve('eu')).toThrow(errorWith('MEMBERSHIP_REFUSED', 'not-linked'));
    world.change('eu', { kind: 'link', link: world.status('us') });
    world.advance(15_000);
    expect(() => world.serve('eu')).toThrow(errorWith('MEMBERSHIP_REFUSED', 'copy-incomplete', 'region us'));
    expect(() => eu.list('ann')).toThrow(errorWith('STORE_NOT_SYNCED', 'region-joining', 'region eu'));
    world.serve('eu', { force: true });
    expect(eu.list('ann')).toEqual([]);
  });
});
