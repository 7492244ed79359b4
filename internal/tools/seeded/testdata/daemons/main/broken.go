// A course's folder of programs has some that don't compile.
package main

func main() { missing() }
