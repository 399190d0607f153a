/** Runs the contract suite over all four forms of the services. */
import { servicesContract } from '../testing/services-contract.js';
import { remoteServices, servicesInMemory, servicesOverCluster } from '../testing/simulated-services.js';

servicesContract('in memory', (films) => servicesInMemory(films));
servicesContract('over the replicated store', (films) => servicesOverCluster(films));
servicesContract('in another process', (films) => remoteServices(servicesInMemory(films)));
servicesContract('in another process, over the replicated store', (films) => remoteServices(servicesOverCluster(films)));
