# SPDX-License-Identifier: Apache-2.0
# Fills Request Tracker through its own classes. Writes, for each file, the tickets to which it ties that file.
# The caller then runs the application's own job that moves the uploads from their rows into files.
use strict;
use warnings;
use lib '/usr/share/request-tracker5/lib';
use RT -init;
use Digest::SHA 'sha256_hex';
use JSON 'encode_json';
use MIME::Entity;

srand 1;
my @works = ('Pembangunan jembatan', 'Rehabilitasi sekolah', 'Pengadaan obat', 'Peningkatan jalan');
my (%truth, @queues, @tickets);

sub content { join '', '%PDF', map { chr int rand 256 } 1 .. 500 + rand 3000 }

sub must { $_[0] or die $_[-1] }

sub message {
    my ($subject, %files) = @_;
    my $mail = MIME::Entity->build(Type => 'multipart/mixed', Subject => $subject);
    $mail->attach(Type => 'text/plain', Data => 'Terlampir surat nomor ' . int rand 9000);
    $mail->attach(Type => 'application/pdf', Filename => $_, Data => $files{$_}) for sort keys %files;
    return $mail;
}

sub note {
    my ($ticket, %files) = @_;
    push @{$truth{sha256_hex($_) =~ s{(...)(...)}{$1/$2/}r}}, 'tickets/' . $ticket->Id for values %files;
}

for my $name ('Dinas PUPR', 'Dinas Kesehatan', 'Dinas Pendidikan', 'Sekretariat Daerah') {
    push @queues, RT::Queue->new(RT->SystemUser);
    must($queues[-1]->Create(Name => $name, Description => "Pengadaan pada $name"));
}
my $form = content();    # equal uploads are stored once
for my $n (1 .. 36) {
    my $subject = "$works[$n % 4] desa $n";
    my %files = ("Adendum $n.pdf" => content(), $n % 9 ? () : ('Brosur 0.pdf' => $form));
    push @tickets, RT::Ticket->new(RT->SystemUser);
    must($tickets[-1]->Create(Queue => $queues[rand @queues]->Id, Subject => $subject,
        Requestor => 'rekanan' . ($n % 7) . '@example.org', MIMEObj => message($subject, %files)));
    note($tickets[-1], %files);
    my $answered = $tickets[rand @tickets];
    %files = map { ("Dokumen Penawaran $n-$_.pdf" => content()) } 1 .. $n % 3;
    must($answered->Correspond(MIMEObj => message($answered->Subject, %files)));
    note($answered, %files);
}
open my $file, '>', '/media/truth.json' or die $!;
print $file encode_json(\%truth);
close $file or die $!;
