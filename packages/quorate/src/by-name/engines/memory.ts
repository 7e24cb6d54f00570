export { memory } from '@quorate/engines/memory';
