export { ServiceExceptionFilter } from './service-exception.filter.js';
export { ServiceTransport, type ServiceTransportOptions } from './service-transport.js';
