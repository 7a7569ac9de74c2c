// Suanpan has types of these names, which its library must not export.
public enum Limits {}
public enum RareEvent {}
public enum SeededRandom {}
public enum Term {}
