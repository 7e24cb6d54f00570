export { frozenJson, type Json } from '@quorate/patterns/crdt';
