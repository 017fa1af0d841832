/** The client of Conclave. Begin with the package {@link conclave}. */
module conclave {
  exports conclave;
}
